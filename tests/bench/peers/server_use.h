/* server_use.h - Measures the CPU time of third-party servers. */
#ifndef KTH_TESTS_BENCH_PEERS_SERVER_USE_H
#define KTH_TESTS_BENCH_PEERS_SERVER_USE_H

/* Seconds that the processes @pids ("1,2,3"; "": none) and their children have used. */
double server_cpu_seconds(const char *pids);

#endif
