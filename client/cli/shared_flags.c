#include "client/cli/shared_flags.h"

struct page page = {.limit = PAGE_LIMIT_MAX};
uint32_t waiting_ms = 30000;

const struct cli_flag page_flags[] = {PAGE_LIMIT_FLAG, PAGE_CURSOR_FLAG, CLI_FLAGS_END};

const struct cli_flag waiting_flags[] = {WAITING_FLAG, CLI_FLAGS_END};

const struct cli_flag stale_flags[] = {
    {"stale", .help = "read from one node even without a leader; the data may be outdated"},
    CLI_FLAGS_END};
