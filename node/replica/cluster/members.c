#include "node/replica/cluster/members.h"

#include <stdio.h>
#include <string.h>

#include "node/peers/peer_codec.h"
#include "node/storage/snapshot_file.h"
#include "raft_fsm/base/assert.h"

#define INSTANCE_MARK   '#'
#define INSTANCE_DIGITS 16u
#define PERMANENT_MARK  '!'

static_assert(MEMBERS_MAX <= PEER_SERVERS_MAX, "the peer protocol must fit all members");
static_assert(KTH_MEMBER_ADDRESS_MAX + 1 + INSTANCE_DIGITS <= PEER_ADDRESS_MAX,
              "an address and an instance id must fit");

const struct member *members_find_const(const struct members *members, uint64_t id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->at[i].id == id) return &members->at[i];
    }
    return NULL;
}

struct member *members_find(struct members *members, uint64_t id)
{
    const struct member *found = members_find_const(members, id);
    return found == NULL ? NULL : &members->at[found - members->at];
}

uint32_t members_voters(const struct members *members)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->at[i].voter) voters++;
    }
    return voters;
}

void members_add(struct members *members, const struct member *member)
{
    KTH_ASSERT(members->count < MEMBERS_MAX);
    KTH_ASSERT(members_find_const(members, member->id) == NULL);
    members->at[members->count++] = *member;
}

void members_remove(struct members *members, uint64_t id)
{
    const struct member *member = members_find_const(members, id);
    KTH_ASSERT(member != NULL);
    size_t at = (size_t)(member - members->at);
    members->count--;
    memmove(&members->at[at], &members->at[at + 1], (members->count - at) * sizeof(members->at[0]));
}

/* ---- libraft's encoding ---- */

static int digit_of(char c)
{
    if (c >= '0' && c <= '9') return c - '0';
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Parses the instance id that follows @mark. Returns 0 if it is missing or malformed. */
static uint64_t instance_of(const char *mark)
{
    uint64_t instance = 0;
    if (*mark == '\0' || strlen(mark + 1) != INSTANCE_DIGITS) return 0;
    for (const char *at = mark + 1; *at != '\0'; at++) {
        int digit = digit_of(*at);
        if (digit < 0) return 0;
        instance = instance << 4 | (uint64_t)digit;
    }
    return instance;
}

void members_from_raft(struct members *members, const struct raft_configuration *configuration)
{
    members->count = 0;
    for (unsigned i = 0; i < configuration->n && i < MEMBERS_MAX; i++) {
        const struct raft_server *server = &configuration->servers[i];
        struct member *member = &members->at[members->count++];
        size_t size = strcspn(server->address, "#!");
        *member = (struct member){
            .id = server->id,
            .voter = server->role == RAFT_VOTER,
            .permanent = server->address[size] == PERMANENT_MARK,
            .instance = instance_of(server->address + size),
        };
        if (size > KTH_MEMBER_ADDRESS_MAX) size = KTH_MEMBER_ADDRESS_MAX;
        memcpy(member->address, server->address, size);
    }
}

enum kth_status members_decode(struct slice bytes, struct members *members_out)
{
    struct raft_configuration configuration;
    enum kth_status status = peer_configuration_decode(bytes, &configuration);
    if (status != KTH_OK) return status;
    members_from_raft(members_out, &configuration);
    raft_configuration_close(&configuration);
    return KTH_OK;
}

static bool address_is_shared(const struct members *members, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++) {
        if (strcmp(members->at[i].address, members->at[at].address) == 0) return true;
    }
    return false;
}

static int server_add(struct raft_configuration *configuration, const struct member *member)
{
    char address[PEER_ADDRESS_MAX + 1];
    char mark = member->permanent ? PERMANENT_MARK : INSTANCE_MARK;
    if (member->instance != 0) {
        (void)snprintf(address, sizeof(address), "%s%c%016llx", member->address, mark,
                       (unsigned long long)member->instance);
    } else {
        (void)snprintf(address, sizeof(address), "%s%s", member->address,
                       member->permanent ? "!" : "");
    }
    return raft_configuration_add(configuration, member->id, address,
                                  member->voter ? RAFT_VOTER : RAFT_STANDBY);
}

enum kth_status members_encode(const struct members *members, struct raft_buffer *bytes_out)
{
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    enum kth_status status = KTH_OK;
    for (uint32_t i = 0; i < members->count && status == KTH_OK; i++) {
        if (address_is_shared(members, i)) status = KTH_ERR_EXISTS;
        if (status == KTH_OK && server_add(&configuration, &members->at[i]) != 0) {
            status = KTH_ERR_NOMEM;
        }
    }
    if (status == KTH_OK && raft_configuration_encode(&configuration, bytes_out) != 0) {
        status = KTH_ERR_NOMEM;
    }
    raft_configuration_close(&configuration);
    if (status == KTH_OK && bytes_out->len > SNAPSHOT_CONFIGURATION_MAX) {
        raft_free(bytes_out->base);
        status = KTH_ERR_TOO_LARGE;
    }
    return status;
}
