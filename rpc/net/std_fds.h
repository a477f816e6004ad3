/* std_fds.h - Protects the descriptor numbers of stdin, stdout and stderr. */
#ifndef KTH_RPC_NET_STD_FDS_H
#define KTH_RPC_NET_STD_FDS_H

/* Opens /dev/null for each of stdin, stdout and stderr that is closed, which can happen under a
 * daemon or cron. Otherwise the next file or socket would get that descriptor number and receive
 * the program's output. Reading from or writing to such a descriptor still fails. */
void std_fds_reserve(void);

#endif
