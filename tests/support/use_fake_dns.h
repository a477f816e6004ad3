/* use_fake_dns.h - Replaces the resolver of a test program with one that the test controls.
 *
 * Include this header in exactly one file of a program that runs on the virtual clock. Every
 * address is 127.0.0.1, so ports tell the addresses of a name apart. */
#ifndef KTH_TESTS_SUPPORT_USE_FAKE_DNS_H
#define KTH_TESTS_SUPPORT_USE_FAKE_DNS_H

#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FAKE_DNS_PORTS_MAX 2u
#define FAKE_DNS_SLOW_MS   150u

enum fake_dns_mode {
    FAKE_DNS_WORKS,
    FAKE_DNS_SLOW,         /* Responds after FAKE_DNS_SLOW_MS. */
    FAKE_DNS_FAILS,        /* Reports a temporary failure. */
    FAKE_DNS_NO_SUCH_NAME, /* Reports that the name does not exist. */
    FAKE_DNS_HANGS,        /* Blocks until the mode changes, and then fails. */
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    enum fake_dns_mode mode;
    /* The addresses of every name, up to the first 0. If there are none, a name has one address
     * with the requested port. */
    _Atomic uint16_t ports[FAKE_DNS_PORTS_MAX];
} fake_dns = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

/* Changes the mode. Lookups that were waiting in the old mode have ended when this returns. */
static void fake_dns_set(enum fake_dns_mode mode)
{
    (void)pthread_mutex_lock(&fake_dns.lock);
    fake_dns.mode = mode;
    (void)pthread_cond_broadcast(&fake_dns.changed);
    (void)pthread_mutex_unlock(&fake_dns.lock);
    /* The virtual clock advances only after all other threads have blocked or exited. */
    (void)usleep(2 * FAKE_DNS_SLOW_MS * 1000);
}

/* Waits as the mode demands, and returns the code for getaddrinfo(). */
static int fake_dns_wait(void)
{
    (void)pthread_mutex_lock(&fake_dns.lock);
    enum fake_dns_mode mode = fake_dns.mode;
    while (fake_dns.mode == FAKE_DNS_HANGS) {
        (void)pthread_cond_wait(&fake_dns.changed, &fake_dns.lock);
    }
    (void)pthread_mutex_unlock(&fake_dns.lock);
    if (mode == FAKE_DNS_SLOW) (void)usleep(FAKE_DNS_SLOW_MS * 1000);
    if (mode == FAKE_DNS_NO_SUCH_NAME) return EAI_NONAME;
    return mode == FAKE_DNS_WORKS || mode == FAKE_DNS_SLOW ? 0 : EAI_AGAIN;
}

int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **addresses_out)
{
    bool is_name = strcmp(host, "127.0.0.1") != 0;
    if (is_name && (hints->ai_flags & AI_NUMERICHOST) != 0) return EAI_NONAME;
    int code = is_name ? fake_dns_wait() : 0;
    if (code != 0) return code;
    struct {
        struct addrinfo info;
        struct sockaddr_in in;
    } *list = calloc(FAKE_DNS_PORTS_MAX, sizeof *list);
    if (list == NULL) return EAI_MEMORY;
    for (uint32_t i = 0; i < FAKE_DNS_PORTS_MAX; i++) {
        uint16_t number = is_name ? fake_dns.ports[i] : 0;
        if (number == 0 && i > 0) break;
        list[i].in.sin_family = AF_INET;
        list[i].in.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        list[i].in.sin_port = htons(number != 0 ? number : (uint16_t)strtoul(port, NULL, 10));
        list[i].info.ai_addr = (struct sockaddr *)&list[i].in;
        list[i].info.ai_addrlen = sizeof list[i].in;
        if (i > 0) list[i - 1].info.ai_next = &list[i].info;
    }
    *addresses_out = &list->info;
    return 0;
}

void freeaddrinfo(struct addrinfo *addresses)
{
    free(addresses);
}

#endif
