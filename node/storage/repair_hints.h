/* repair_hints.h - The recovery advice that ends every error about a corrupt data directory. */
#ifndef KTH_NODE_STORAGE_REPAIR_HINTS_H
#define KTH_NODE_STORAGE_REPAIR_HINTS_H

/* An older copy of the directory is unsafe, because it lacks later votes and acknowledged
 * entries. */
#define STORAGE_ADVICE                                                                        \
    "do not use an older copy of the data directory; run kathikond --rejoin to rebuild this " \
    "node, or restore a backup if no other node is left"

#endif
