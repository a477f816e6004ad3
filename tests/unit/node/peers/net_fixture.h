/* net_fixture.h - Runs several nodes' peer transports on one loop, with raw sockets that act as
 * unknown peers. */
#ifndef KTH_TESTS_UNIT_NODE_PEERS_NET_FIXTURE_H
#define KTH_TESTS_UNIT_NODE_PEERS_NET_FIXTURE_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "node/peers/peers.h"

#define NODES_MAX  3u
#define CLUSTER_ID 0xabcdef0123456789u
#define WAIT_MS    20000u /* of the virtual clock, like all times in these tests */

struct node {
    struct fixture *fixture;
    struct peers *peers; /* NULL: stopped */
    uint64_t id;
    uint16_t port; /* kept over a restart */
    int port_fd;   /* bound but not listening, so that no other process gets the port */
    char address[NODES_MAX][32];
    struct peers_member members[NODES_MAX];
    uint32_t member_count;
    struct peers_options options; /* for the next start; a test may change them */

    uint64_t cluster_id; /* of its hello; others must have the same */
    uint64_t wall_ms;
    const char *client_address;           /* NULL: an IP address. */
    uint64_t seen_wall_ms[NODES_MAX + 1]; /* by node id, of the last hello */
    uint32_t hello_count;
    bool up[NODES_MAX + 1][2];
    uint32_t up_count;
    uint32_t down_count;
    uint32_t gone_count;
    uint64_t frame_count[NODES_MAX + 1][2];
    uint64_t part_count[NODES_MAX + 1][2];
    uint64_t frame_bytes[NODES_MAX + 1][2];
    uint64_t next_offset[NODES_MAX + 1][2]; /* chunks must come in order */
    bool refuse_frames;
    bool stop_on_frame;
    uint32_t note_count[4]; /* by level */
    char notes[4096];       /* those that are not for debugging, one a line, as far as they fit */
    bool stopped;
};

struct fixture {
    uv_loop_t loop;
    uv_timer_t pulse; /* wakes the loop so that conditions are looked at */
    struct node nodes[NODES_MAX];
};

int fixture_set_up(void **state);
int fixture_tear_down(void **state);

/* Starts node @id (1 to NODES_MAX) on its port with @others as members (a bit for each id). */
void node_start(struct fixture *fixture, uint64_t id, unsigned others);
void node_stop(struct fixture *fixture, uint64_t id);
struct node *node_of(struct fixture *fixture, uint64_t id);

#define NODE(id) (1u << (id))

/* True if @node has connected to node @other on both channels. */
bool all_up(const struct node *node, uint64_t other);
/* The same for nodes 1 and 2, either way. */
bool both_up(struct fixture *fixture);
void start_two(struct fixture *fixture);

/* Sends a chunk frame of @size bytes with @offset from node @id to node @to. */
bool node_send(struct node *node, uint64_t to, enum net_channel channel, uint64_t offset,
               size_t size);

/* One turn of the loop; false: the time of the test is over. */
bool turn(struct fixture *fixture, uint64_t deadline_ms);
uint64_t deadline_of(struct fixture *fixture);

/* Runs the loop until @condition holds, or fails. */
#define RUN_UNTIL(fixture, condition)              \
    do {                                           \
        uint64_t until_ms = deadline_of(fixture);  \
        while (!(condition)) {                     \
            if (turn(fixture, until_ms)) continue; \
            fail_msg("in vain: %s", #condition);   \
        }                                          \
    } while (0)

/* Runs the loop for @ms: for what must not happen. */
void run_for(struct fixture *fixture, uint64_t ms);

/* A plain, non-blocking socket that is connected to @port; close() it. */
int stranger_connect(uint16_t port);
/* A plain, non-blocking socket that listens on @port (0: any) */
int stranger_listen(uint16_t port, uint16_t *port_out);
void stranger_send(int fd, const void *bytes, size_t size);
/* True once the other side has closed; reads and counts what comes before. */
bool stranger_is_closed(int fd, size_t *bytes_read);
/* Waits for that, and closes this side; returns how many bytes came. */
size_t stranger_end(struct fixture *fixture, int fd);
/* Says hello; true once it is sent. */
void stranger_hello(int fd, const struct peer_hello *hello);

#endif
