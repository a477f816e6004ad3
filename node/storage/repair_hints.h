/* repair_hints.h - what an operator can do with a folder that must not be used: the same words wherever it is
 * refused. */
#ifndef KTH_NODE_STORAGE_REPAIR_HINTS_H
#define KTH_NODE_STORAGE_REPAIR_HINTS_H

/* Another copy of the folder is no way out: an old one has forgotten votes and acknowledgements. */
#define STORAGE_ADVICE                                                              \
    "put no older copy in its place; kathikond --rejoin has the node rebuilt from " \
    "the others, which go on meanwhile; if there are none, restore a backup"

#endif
