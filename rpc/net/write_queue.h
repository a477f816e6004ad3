/* write_queue.h - A queue of buffers that are waiting to be written to a socket.
 *
 * The queue owns the buffers, which must come from malloc(). Not thread-safe. */
#ifndef KTH_RPC_NET_WRITE_QUEUE_H
#define KTH_RPC_NET_WRITE_QUEUE_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

struct write_piece {
    uint8_t *memory;
    size_t size;
};

struct write_queue { /* A zeroed struct is an empty queue. */
    struct write_piece *pieces;
    size_t first; /* Array index of the first piece. */
    size_t count;
    size_t capacity;
    size_t first_sent; /* Bytes of the first piece that were already sent. */
    size_t bytes;      /* Unsent bytes. */
    uint64_t sent_bytes;
};

/* Returns the piece at the given position, where 0 is the next piece to send. */
struct write_piece *write_queue_at(const struct write_queue *queue, size_t position);

/* Inserts @piece at the given position, which may be the end of the queue. If allocation fails,
 * returns false and the caller keeps the piece. */
bool write_queue_insert(struct write_queue *queue, size_t position, struct write_piece piece);

/* Removes and frees @count pieces from the given position. None of them may be partly sent. */
void write_queue_remove(struct write_queue *queue, size_t position, size_t count);

/* Fills @buffers with up to @count_max pieces from the front. Returns the number of buffers. */
unsigned write_queue_gather(const struct write_queue *queue, size_t count_max, uv_buf_t *buffers,
                            size_t *bytes_out);

/* Records that @size more bytes were sent. Returns the number of pieces that were completed and
 * freed. */
size_t write_queue_sent(struct write_queue *queue, size_t size);

void write_queue_release(struct write_queue *queue);

#endif
