// Re-exports the shared modules, so that a page needs only one import.
export * from "./api.js";
export * from "./dialog.js";
export * from "./dom.js";
export * from "./place.js";
export * from "./site.js";
export * from "./table.js";
export * from "./time.js";
export * from "./words.js";
