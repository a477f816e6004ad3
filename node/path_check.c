#include "node/path_check.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/service/first_admin_file.h"

/* Checks that the node could create @path, for which stat() has just failed. */
static enum kth_status check_new(const char *key, const char *path, struct error *err)
{
    char copy[CONFIG_PATH_MAX];
    if (errno != ENOENT) return error_sys(err, errno, "%s: cannot open '%.150s'", key, path);
    (void)snprintf(copy, sizeof(copy), "%s", path);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has started */
    if (access(dirname(copy), W_OK | X_OK) == 0) return KTH_OK;
    return error_sys(err, errno, "%s: cannot create '%.150s'", key, path);
}

static enum kth_status check_data(const char *path, struct error *err)
{
    struct stat info;
    if (stat(path, &info) != 0) return check_new("data", path, err);
    if (!S_ISDIR(info.st_mode)) return error_sys(err, ENOTDIR, "data: cannot open '%.150s'", path);
    if ((info.st_mode & S_IWOTH) != 0) {
        return error_set(err, KTH_ERR_REFUSED,
                         "data: '%.150s' is world-writable; run chmod go-w on it", path);
    }
    if (access(path, R_OK | W_OK | X_OK) == 0) return KTH_OK;
    return error_sys(err, errno, "data: cannot write to '%.150s'", path);
}

static enum kth_status check_audit_log(const char *path, struct error *err)
{
    struct stat info;
    if (stat(path, &info) != 0) return check_new("audit_log", path, err);
    if (!S_ISREG(info.st_mode)) {
        return error_set(err, KTH_ERR_IO, "audit_log: '%.150s' is not a regular file", path);
    }
    if (access(path, W_OK) == 0) return KTH_OK;
    return error_sys(err, errno, "audit_log: cannot write '%.150s'", path);
}

static enum kth_status check_first_admin(const char *path, struct error *err)
{
    uint8_t hash[SECRET_HASH_BYTES];
    struct error why;
    if (first_admin_file_read(path, hash, &why) == KTH_OK) return KTH_OK;
    return error_set(err, why.status,
                     "first_admin: %.160s; correct the file, or remove the setting if the cluster "
                     "has users",
                     why.text);
}

enum kth_status path_check(const struct config *config, struct error *err)
{
    enum kth_status status = check_data(config->data, err);
    if (status == KTH_OK && config->audit_log[0] != '\0') {
        status = check_audit_log(config->audit_log, err);
    }
    if (status == KTH_OK && config->first_admin[0] != '\0') {
        status = check_first_admin(config->first_admin, err);
    }
    return status;
}
