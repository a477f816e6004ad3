// The tasks of a small shop, which both its web server and its workers use.
import {defineJob} from "kathikon";

export interface Line {
  item: string;
  cents: number;
}

export const fulfil = defineJob<{lines: Line[]}, string>("order.fulfil", {queue: "orders"});
export const charge = defineJob<Line, number>("line.charge", {queue: "orders"});
export const invoice = defineJob<{}, string>("order.invoice", {queue: "orders"});
export const reindex = defineJob<{}, string>("shop.reindex", {queue: "maintenance"});
export const compact = defineJob<{}, string>("shop.compact", {queue: "maintenance"});
export const sweep = defineJob<{}, string>("shop.sweep", {queue: "maintenance"});
