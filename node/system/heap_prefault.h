/* heap_prefault.h - the heap of a node grows in steps, and its pages are there before they are used.
 *
 * To be given a page of 4 KiB costs a virtual machine more than to apply a command does. So the heap grows
 * by 16 MiB at once, in huge pages where the system has them, and a thread touches them first: the one
 * that applies commands does not wait until they are cleared. So it is with large tables outside the heap.
 * All works without, too. */
#ifndef KTH_NODE_SYSTEM_HEAP_PREFAULT_H
#define KTH_NODE_SYSTEM_HEAP_PREFAULT_H

/* Once, at the start of the process. */
void heap_grow_in_steps(void);

#endif
