/* stream_sweep.h - Frees the payloads that a snapshot omits, while the snapshot arrives as a stream.
 *
 * The manifest precedes the state in a snapshot file, so the sweep needs only the start of the file.
 * It stores nothing, and therefore works on a full disk. The functions block, so call them on a pool
 * thread. */
#ifndef KTH_NODE_STORAGE_PAYLOADS_STREAM_SWEEP_H
#define KTH_NODE_STORAGE_PAYLOADS_STREAM_SWEEP_H

#include "node/storage/payloads/payload_files.h"

struct stream_sweep;

/* Starts a sweep by the snapshot at @index, which must be committed. The sweep leaves gaps below
 * @gap_bytes_min alone. Returns NULL if memory is short. */
struct stream_sweep *stream_sweep_new(struct payload_dir dir, uint64_t index,
                                      uint64_t gap_bytes_min);
void stream_sweep_free(struct stream_sweep *sweep); /* Accepts NULL. */

/* Takes the next @bytes of the snapshot file, and frees the gaps that they prove. Ignores the bytes
 * after the manifest. Returns KTH_ERR_CORRUPT if the header or the manifest is invalid, and
 * KTH_ERR_CLOSED if the disk is stopping. After an error, the caller may only free the sweep. */
enum kth_status stream_sweep_put(struct stream_sweep *sweep, struct slice bytes, struct error *err);

bool stream_sweep_is_done(const struct stream_sweep *sweep);

#endif
