#include "tests/bench/cluster/usage.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DESCRIPTORS_MAX 1024 /* A node with few clients uses only low descriptors. */

/* Returns the number after @key in the last line of the file that contains @text. */
static uint64_t last_number(const char *path, const char *text, const char *key)
{
    char line[1024];
    uint64_t number = UINT64_MAX;
    FILE *file = fopen(path, "re");
    PROCESS_CHECK(file != NULL);
    while (fgets(line, sizeof(line), file) != NULL) {
        const char *at = strstr(line, text) == NULL ? NULL : strstr(line, key);
        if (at != NULL) number = strtoull(at + strlen(key), NULL, 10);
    }
    (void)fclose(file);
    if (number == UINT64_MAX) process_fail("%s has no line with '%s'", path, text);
    return number;
}

uint64_t usage_memory_bytes(const struct cluster *cluster, unsigned node, const char *field)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/status", (int)cluster->nodes[node].pid);
    return 1024 * last_number(path, field, field);
}

/* Returns the sum of @visit over the node's files whose names start with @prefix. */
static uint64_t files_visit(const struct cluster *cluster, unsigned node, const char *prefix,
                            uint64_t (*visit)(int fd))
{
    char path[PROCESS_PATH_MAX];
    uint64_t sum = 0;
    const struct dirent *entry;
    cluster_data(cluster, node, path);
    DIR *directory = opendir(path);
    PROCESS_CHECK(directory != NULL);
    while ((entry = readdir(directory)) != NULL) {
        if (entry->d_type != DT_REG || strncmp(entry->d_name, prefix, strlen(prefix)) != 0) {
            continue;
        }
        int fd = openat(dirfd(directory), entry->d_name, O_RDONLY | O_CLOEXEC);
        if (fd < 0) continue; /* The node has just removed the file. */
        sum += visit(fd);
        (void)close(fd);
    }
    (void)closedir(directory);
    return sum;
}

static uint64_t allocated_bytes(int fd)
{
    struct stat info;
    PROCESS_CHECK(fstat(fd, &info) == 0);
    return 512 * (uint64_t)info.st_blocks;
}

uint64_t usage_disk_bytes(const struct cluster *cluster, unsigned node, const char *prefix)
{
    return files_visit(cluster, node, prefix, allocated_bytes);
}

static uint64_t data_bytes(int fd)
{
    uint64_t sum = 0;
    for (off_t at = 0, data; (data = lseek(fd, at, SEEK_DATA)) >= 0;) {
        at = lseek(fd, data, SEEK_HOLE);
        PROCESS_CHECK(at >= data);
        sum += (uint64_t)(at - data);
    }
    return sum;
}

uint64_t usage_payload_bytes(const struct cluster *cluster, unsigned node)
{
    return files_visit(cluster, node, "payloads-", data_bytes);
}

static uint64_t evict(int fd)
{
    PROCESS_CHECK(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) == 0);
    return 0;
}

void usage_evict_payloads(const struct cluster *cluster, unsigned node)
{
    (void)files_visit(cluster, node, "payloads-", evict);
}

uint64_t usage_received_bytes(const struct cluster *cluster, unsigned node)
{
    uint64_t sum = 0;
    int process = (int)syscall(SYS_pidfd_open, cluster->nodes[node].pid, 0);
    PROCESS_CHECK(process >= 0);
    for (int theirs = 0; theirs < DESCRIPTORS_MAX; theirs++) {
        struct tcp_info info;
        socklen_t size = sizeof(info);
        int fd = (int)syscall(SYS_pidfd_getfd, process, theirs, 0);
        if (fd < 0) continue;
        if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0) {
            sum += info.tcpi_bytes_received;
        }
        (void)close(fd);
    }
    (void)close(process);
    PROCESS_CHECK(sum > 0);
    return sum;
}

unsigned usage_log_count(const struct cluster *cluster, unsigned node, const char *text)
{
    return file_count(cluster->nodes[node].log, text);
}

uint64_t usage_log_bytes(const struct cluster *cluster, unsigned node, const char *text)
{
    return last_number(cluster->nodes[node].log, text, " bytes=");
}
