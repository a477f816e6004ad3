/* repair_hints.h - The recovery advice that ends every error about a corrupt data directory. */
#ifndef KTH_NODE_STORAGE_REPAIR_HINTS_H
#define KTH_NODE_STORAGE_REPAIR_HINTS_H

/* An older copy of the directory is unsafe, because it lacks later votes and acknowledged
 * entries. */
#define STORAGE_ADVICE                                                              \
    "put no older copy in its place; kathikond --rejoin has the node rebuilt from " \
    "the others, which go on meanwhile; if there are none, restore a backup"

#endif
