// Returns the layout and accessibility faults of the current page. The test wraps this expression in a return statement.
(() => {
  const faults = [];
  const root = document.documentElement;
  if (root.scrollWidth > root.clientWidth) faults.push(`it is ${root.scrollWidth} pixels wide`);
  if (document.querySelectorAll("h1").length !== 1) faults.push("it does not have exactly one title");
  for (const table of document.querySelectorAll("table")) {
    if (!table.querySelector("th[scope]") || !table.getAttribute("aria-label")) faults.push("a table has no headings or no name");
  }
  for (const {name} of performance.getEntriesByType("resource")) {
    if (!name.startsWith(location.origin)) faults.push("it loads from another host: " + name);
  }

  // Painting a color on a canvas converts any CSS notation to RGBA.
  const canvas = document.createElement("canvas");
  canvas.width = canvas.height = 1;
  const brush = canvas.getContext("2d", {willReadFrequently: true});
  const known = new Map();
  const read = (colour) => {
    if (!known.has(colour)) {
      brush.clearRect(0, 0, 1, 1);
      brush.fillStyle = colour;
      brush.fillRect(0, 0, 1, 1);
      known.set(colour, Array.from(brush.getImageData(0, 0, 1, 1).data));
    }
    return known.get(colour);
  };
  const behind = (element) => {
    for (let at = element; at; at = at.parentElement) {
      const colour = read(getComputedStyle(at).backgroundColor);
      if (colour[3] === 255) return colour;
    }
    return [255, 255, 255, 255];
  };
  const light = (colour) => colour.slice(0, 3).map((part) => part / 255)
    .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4))
    .reduce((sum, part, i) => sum + part * [0.2126, 0.7152, 0.0722][i], 0);
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const element = texts.currentNode.parentElement;
    const style = getComputedStyle(element);
    if (!texts.currentNode.data.trim() || !element.getClientRects().length || element.closest(":disabled")) continue;
    const [more, less] = [light(read(style.color)), light(behind(element))].sort((a, b) => b - a);
    const contrast = (more + 0.05) / (less + 0.05);
    if (contrast < 4.5) faults.push(`a contrast of ${contrast.toFixed(1)}: ${texts.currentNode.data.slice(0, 40)}`);
  }
  return faults;
})();
