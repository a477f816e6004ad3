/* notify.h - Reports the node's state to systemd, with the protocol of sd_notify(3). */
#ifndef KTH_NODE_SYSTEM_NOTIFY_H
#define KTH_NODE_SYSTEM_NOTIFY_H

/* Sends one message to $NOTIFY_SOCKET. Does nothing if the variable is not set. */
__attribute__((format(printf, 1, 2))) void notify(const char *format, ...);

#endif
