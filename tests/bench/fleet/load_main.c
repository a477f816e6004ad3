/* The fleet's load generator, which fleet.py starts. It prints its counters at the start and on
 * SIGUSR1. SIGUSR2 resets the counts of renewed sessions and of working workers. */
#include <err.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "tests/bench/fleet/network.h"
#include "tests/bench/fleet/workers.h"

static volatile sig_atomic_t should_print = 1;
static volatile sig_atomic_t should_reset;

static void on_signal(int number)
{
    if (number == SIGUSR1) should_print = 1;
    if (number == SIGUSR2) should_reset = 1;
}

static int parse_number(const char *text, int min, int max)
{
    char *end;
    long number = strtol(text, &end, 10);
    if (*end != '\0' || number < min || number > max) {
        errx(2, "%s is not from %d to %d", text, min, max);
    }
    return (int)number;
}

static enum survey_mode parse_mode(const char *text)
{
    if (strcmp(text, "settled") == 0) return SURVEYS_SETTLED;
    if (strcmp(text, "starting") == 0) return SURVEYS_STARTING;
    if (strcmp(text, "light") == 0) return SURVEYS_LIGHT;
    errx(2, "%s is not settled, starting or light", text);
}

int main(int argc, char **argv)
{
    if (argc != 8 + NODES) {
        errx(2, "expected FIRST COUNT RAMP_MS http|https CLUSTER_ID PORT... SURVEYS LAST_BUSY");
    }
    uint16_t ports[NODES];
    for (int i = 0; i < NODES; i++)
        ports[i] = (uint16_t)parse_number(argv[6 + i], 1, UINT16_MAX);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGUSR1, on_signal);
    (void)signal(SIGUSR2, on_signal);
    network_init(ports, strcmp(argv[4], "https") == 0, argv[5]);
    workers_start(parse_number(argv[1], 1, 1000000), parse_number(argv[2], 1, WORKERS_MAX),
                  parse_number(argv[7 + NODES], 0, 1000000), parse_number(argv[3], 1, 1000000),
                  parse_mode(argv[6 + NODES]));
    for (int64_t since_ms = 0;;) {
        network_step();
        workers_run_timers();
        bool prints = should_print; /* Read first, so that an earlier reset takes effect. */
        if (should_reset) {
            should_reset = 0;
            since_ms = network_now_ms();
        }
        if (prints) {
            should_print = 0;
            workers_print(since_ms);
        }
    }
}
