/* heap_prefault.h - Grows the heap in large steps and prefaults its pages in the background.
 *
 * In a virtual machine, a 4 KiB page fault costs more than applying a command. The heap therefore
 * grows in large steps, using huge pages where available. A background thread touches the new
 * pages first, so the loop thread does not wait for the kernel to zero them. Large tables outside
 * the heap are prefaulted too. This is only an optimization, so failures are ignored. */
#ifndef KTH_NODE_SYSTEM_HEAP_PREFAULT_H
#define KTH_NODE_SYSTEM_HEAP_PREFAULT_H

#define HEAP_STEP_BYTES       (16 * 1024 * 1024)
#define HEAP_SMALL_STEP_BYTES (2 * 1024 * 1024)

/* Enables prefaulting. Call this once, when the process starts. */
void heap_prefault_start(int step_bytes);

#endif
