/* test_peer_configuration.c - Tests that libraft's configurations are accepted, and that input
 * which would break its decoder is rejected. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/peers/peer_codec.h"
#include "tests/support/test.h"

#define BYTES_MAX (64u * 1024)

struct draft {
    uint8_t bytes[BYTES_MAX];
    size_t size;
};

static struct draft *draft_new(void)
{
    struct draft *draft = calloc(1, sizeof(*draft));
    assert_non_null(draft);
    return draft;
}

static void draft_start(struct draft *draft, uint64_t count)
{
    draft->bytes[0] = 1;
    put_u64(draft->bytes + 1, count);
    draft->size = 9;
}

static void draft_add(struct draft *draft, uint64_t id, const char *address, uint8_t role)
{
    put_u64(draft->bytes + draft->size, id);
    size_t size = strlen(address) + 1;
    memcpy(draft->bytes + draft->size + 8, address, size);
    draft->bytes[draft->size + 8 + size] = role;
    draft->size += 9 + size;
}

static void draft_pad(struct draft *draft)
{
    while (draft->size % 8 != 0)
        draft->bytes[draft->size++] = 0;
}

/* Decodes a copy of exactly its size. */
static enum kth_status check(const uint8_t *bytes, size_t size)
{
    uint8_t *copy = malloc(size == 0 ? 1 : size);
    assert_non_null(copy);
    if (size > 0) memcpy(copy, bytes, size);
    enum kth_status status = peer_configuration_decode(slice_of(copy, size), NULL);
    free(copy);
    return status;
}

static enum kth_status check_draft(struct draft *draft)
{
    draft_pad(draft);
    return check(draft->bytes, draft->size);
}

static struct draft *two_servers(void)
{
    struct draft *draft = draft_new();
    draft_start(draft, 2);
    draft_add(draft, 1, "a:1", RAFT_VOTER);
    draft_add(draft, 2, "b:2", RAFT_STANDBY);
    return draft;
}

TEST(what_libraft_encodes_is_decoded_alike)
{
    for (unsigned count = 1; count <= PEER_SERVERS_MAX + 1; count++) {
        struct raft_configuration configuration;
        struct raft_configuration back;
        struct raft_buffer buffer;
        char address[32];
        raft_configuration_init(&configuration);
        for (unsigned i = 0; i < count; i++) {
            (void)snprintf(address, sizeof(address), "192.0.2.%u:%u", i, 7000 + i * i * i);
            int role = i % 3 == 1 ? RAFT_STANDBY : RAFT_VOTER;
            assert_int_equal(raft_configuration_add(&configuration, i + 1, address, role), 0);
        }
        assert_int_equal(raft_configuration_encode(&configuration, &buffer), 0);
        struct slice bytes = slice_of(buffer.base, buffer.len);
        if (count > PEER_SERVERS_MAX) {
            assert_int_equal(peer_configuration_decode(bytes, &back), KTH_ERR_FORMAT);
        } else {
            assert_int_equal(peer_configuration_decode(bytes, &back), KTH_OK);
            assert_int_equal(back.n, count);
            for (unsigned i = 0; i < count; i++) {
                assert_int_equal(back.servers[i].id, i + 1);
                assert_int_equal(back.servers[i].role, configuration.servers[i].role);
                assert_string_equal(back.servers[i].address, configuration.servers[i].address);
            }
            raft_configuration_close(&back);
        }
        for (size_t size = 0; size < buffer.len; size++) {
            assert_int_equal(check(buffer.base, size), KTH_ERR_FORMAT);
        }
        raft_free(buffer.base);
        raft_configuration_close(&configuration);
    }
}

TEST(an_empty_one_is_refused)
{
    struct draft *draft = draft_new();
    assert_int_equal(check(draft->bytes, 0), KTH_ERR_FORMAT);
    assert_int_equal(peer_configuration_decode(slice_of(NULL, 0), NULL), KTH_ERR_FORMAT);
    draft_start(draft, 0);
    assert_int_equal(check_draft(draft), KTH_ERR_FORMAT);
    free(draft);
}

TEST(a_count_that_lies_is_refused)
{
    static const uint64_t counts[] = {
        0, 1, 3, 16, 17, 1000, UINT32_MAX, (uint64_t)1 << 32 | 2, (uint64_t)1 << 63, UINT64_MAX};
    struct draft *draft = two_servers();
    assert_int_equal(check_draft(draft), KTH_OK);
    for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++) {
        put_u64(draft->bytes + 1, counts[i]);
        assert_int_equal(check_draft(draft), KTH_ERR_FORMAT);
    }
    free(draft);
}

TEST(servers_that_libraft_would_not_take_are_refused)
{
    static const struct {
        uint64_t id;
        const char *address;
        uint8_t role;
        enum kth_status status;
    } cases[] = {
        {2, "b:2", RAFT_VOTER, KTH_OK},
        {2, "b:2", RAFT_STANDBY, KTH_OK},
        {0, "b:2", RAFT_VOTER, KTH_ERR_FORMAT},
        {1, "b:2", RAFT_VOTER, KTH_ERR_FORMAT}, /* the id of the first */
        {2, "a:1", RAFT_VOTER, KTH_ERR_FORMAT}, /* its address */
        {2, "", RAFT_VOTER, KTH_ERR_FORMAT},
        {2, "b:2", RAFT_SPARE, KTH_ERR_FORMAT},
        {2, "b:2", 3, KTH_ERR_FORMAT},
        {2, "b:2", 255, KTH_ERR_FORMAT},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct draft *draft = draft_new();
        draft_start(draft, 2);
        draft_add(draft, 1, "a:1", RAFT_VOTER);
        draft_add(draft, cases[i].id, cases[i].address, cases[i].role);
        assert_int_equal(check_draft(draft), cases[i].status);
        free(draft);
    }
}

TEST(without_a_voter_there_is_no_cluster)
{
    struct draft *draft = draft_new();
    draft_start(draft, 1);
    draft_add(draft, 1, "a:1", RAFT_STANDBY);
    assert_int_equal(check_draft(draft), KTH_ERR_FORMAT);
    free(draft);
}

TEST(addresses_are_bounded_and_end)
{
    char address[PEER_ADDRESS_MAX + 2];
    for (size_t size = PEER_ADDRESS_MAX - 1; size <= PEER_ADDRESS_MAX + 1; size++) {
        struct draft *draft = draft_new();
        memset(address, 'a', sizeof(address));
        address[size] = '\0';
        draft_start(draft, 1);
        draft_add(draft, 1, address, RAFT_VOTER);
        assert_int_equal(check_draft(draft), size <= PEER_ADDRESS_MAX ? KTH_OK : KTH_ERR_FORMAT);
        free(draft);
    }
    struct draft *draft = draft_new(); /* and no end mark up to the end */
    draft_start(draft, 1);
    put_u64(draft->bytes + 9, 1);
    memset(draft->bytes + 17, 'a', 15);
    assert_int_equal(check(draft->bytes, 32), KTH_ERR_FORMAT);
    free(draft);
}

TEST(only_zeros_follow_and_fewer_than_eight)
{
    struct draft *draft = two_servers();
    draft_pad(draft);
    size_t size = draft->size;
    assert_int_equal(check(draft->bytes, size), KTH_OK);
    draft->bytes[size - 1] = 1;
    assert_int_equal(check(draft->bytes, size), KTH_ERR_FORMAT);
    draft->bytes[size - 1] = 0;
    assert_int_equal(check(draft->bytes, size + 8), KTH_ERR_FORMAT);
    assert_int_equal(check(draft->bytes, size + 1), KTH_ERR_FORMAT);
    draft->bytes[0] = 2;
    assert_int_equal(check(draft->bytes, size), KTH_ERR_FORMAT);
    free(draft);
}
