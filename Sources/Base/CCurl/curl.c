#include "ccurl.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Numbers and layouts of libcurl's ABI, which is stable within libcurl.so.4.
enum {
    WRITEDATA = 10001,
    READDATA = 10009,
    ERRORBUFFER = 10010,
    POSTFIELDS = 10015,
    HEADERDATA = 10029,
    XFERINFODATA = 10057,
    PREREQDATA = 10313,
    WRITEFUNCTION = 20011,
    READFUNCTION = 20012,
    HEADERFUNCTION = 20079,
    XFERINFOFUNCTION = 20219,
    PREREQFUNCTION = 20312,
    POSTFIELDSIZE_LARGE = 30120,
    NOPROGRESS = 43,
    GLOBAL_DEFAULT = 3,
    OUT_OF_MEMORY = 27,
    ABORTED_BY_CALLBACK = 42,
    UNKNOWN_OPTION = 48,
    READ_ABORT = 0x10000000,
    ERROR_BYTES = 256,
};

_Static_assert(sizeof(long) == sizeof(int64_t), "long and curl_off_t are read alike");

/// The leading members of curl_version_info_data.
struct version {
    int age;
    const char *text;
    unsigned int number;
    const char *host;
    int features;
    const char *tls_text;
    long tls_number;
    const char *zlib_text;
    const char *const *protocols;
};

/// The leading members of curl_easyoption.
struct option {
    const char *name;
    int number;
};

static struct {
    int (*global_init)(long);
    const struct version *(*version_info)(int);
    const struct option *(*easy_option_by_name)(const char *);
    const char *(*easy_strerror)(int);
    void *(*easy_init)(void);
    void (*easy_cleanup)(void *);
    void (*easy_reset)(void *);
    int (*easy_setopt)(void *, int, ...);
    int (*easy_getinfo)(void *, int, ...);
    int (*easy_perform)(void *);
    void *(*slist_append)(void *, const char *);
    void (*slist_free_all)(void *);
} curl;

/// Options with a list that one transfer can have; one more fails as if memory were short.
enum { LIST_LIMIT = 4 };

struct daybook_curl {
    void *handle;
    struct {
        int option;
        void *items;
    } lists[LIST_LIMIT];
    daybook_curl_callback callback;
    void *context;
    /// The library is older than 7.80, and does not say when a connection is ready.
    int lacks_ready;
    char error[ERROR_BYTES];
};

#define FIND(name) ((*(void **)&curl.name = dlsym(library, "curl_" #name)) != NULL)

const char *daybook_curl_load(void) {
    static _Thread_local char reason[256];
    void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (library == NULL || !(FIND(global_init) && FIND(version_info) && FIND(easy_strerror) &&
                             FIND(easy_init) && FIND(easy_cleanup) && FIND(easy_reset) &&
                             FIND(easy_setopt) && FIND(easy_getinfo) && FIND(easy_perform) &&
                             FIND(slist_append) && FIND(slist_free_all) &&
                             FIND(easy_option_by_name))) {
        const char *text = dlerror();
        snprintf(reason, sizeof reason, "%s", text == NULL ? "no reason is given" : text);
        if (library != NULL) dlclose(library);
        return reason;
    }
    int code = curl.global_init(GLOBAL_DEFAULT);
    return code == 0 ? NULL : curl.easy_strerror(code);
}

uint32_t daybook_curl_version(void) { return curl.version_info(0)->number; }

int daybook_curl_has_protocol(const char *name) {
    for (const char *const *next = curl.version_info(0)->protocols; *next != NULL; next++) {
        if (strcmp(*next, name) == 0) return 1;
    }
    return 0;
}

int daybook_curl_option_number(const char *name) {
    const struct option *option = curl.easy_option_by_name(name);
    return option == NULL ? -1 : option->number;
}

const char *daybook_curl_error_text(int code) { return curl.easy_strerror(code); }

daybook_curl *daybook_curl_open(void) {
    daybook_curl *session = calloc(1, sizeof *session);
    if (session == NULL) return NULL;
    session->handle = curl.easy_init();
    if (session->handle != NULL) return session;
    free(session);
    return NULL;
}

void daybook_curl_close(daybook_curl *session) {
    daybook_curl_reset(session);
    curl.easy_cleanup(session->handle);
    free(session);
}

void daybook_curl_reset(daybook_curl *session) {
    curl.easy_reset(session->handle);
    for (int index = 0; index < LIST_LIMIT; index++) curl.slist_free_all(session->lists[index].items);
    memset(session->lists, 0, sizeof session->lists);
    session->error[0] = 0;
}

int daybook_curl_set_number(daybook_curl *session, int option, long value) {
    return curl.easy_setopt(session->handle, option, value);
}

int daybook_curl_set_text(daybook_curl *session, int option, const char *value) {
    return curl.easy_setopt(session->handle, option, value);
}

int daybook_curl_append(daybook_curl *session, int option, const char *item) {
    for (int index = 0; index < LIST_LIMIT; index++) {
        if (session->lists[index].items != NULL && session->lists[index].option != option) continue;
        void *items = curl.slist_append(session->lists[index].items, item);
        if (items == NULL) break;
        session->lists[index].option = option;
        session->lists[index].items = items;
        return curl.easy_setopt(session->handle, option, items);
    }
    return OUT_OF_MEMORY;
}

int64_t daybook_curl_number(daybook_curl *session, int item) {
    long value = 0;
    return curl.easy_getinfo(session->handle, item, &value) == 0 ? value : 0;
}

const char *daybook_curl_error_details(const daybook_curl *session) { return session->error; }

static long report(void *pointer, int event, char *bytes, size_t count) {
    daybook_curl *session = pointer;
    return session->callback(session->context, event, bytes, count);
}

static int on_ready(void *session, char *peer, char *local, int peer_port, int local_port) {
    (void)peer, (void)local, (void)peer_port, (void)local_port;
    return report(session, DAYBOOK_CURL_READY, NULL, 0) < 0;
}

static size_t on_line(char *bytes, size_t size, size_t count, void *session) {
    return report(session, DAYBOOK_CURL_LINE, bytes, size * count) < 0 ? 0 : size * count;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *session) {
    return report(session, DAYBOOK_CURL_BODY, bytes, size * count) < 0 ? 0 : size * count;
}

static size_t on_upload(char *bytes, size_t size, size_t count, void *session) {
    long written = report(session, DAYBOOK_CURL_UPLOAD, bytes, size * count);
    return written < 0 ? READ_ABORT : (size_t)written;
}

static int on_progress(void *session, int64_t expected, int64_t received, int64_t total,
                       int64_t sent) {
    (void)expected, (void)received, (void)total;
    // The closest substitute: progress is reported in each step of connecting.
    if (((daybook_curl *)session)->lacks_ready && sent <= 0 && on_ready(session, NULL, NULL, 0, 0)) {
        return 1;
    }
    return report(session, DAYBOOK_CURL_PROGRESS, NULL, sent < 0 ? 0 : (size_t)sent) < 0;
}

#define SET(option, value) \
    if (code == 0) code = curl.easy_setopt(session->handle, option, value)

int daybook_curl_perform(daybook_curl *session, const void *body, size_t count,
                         daybook_curl_callback callback, void *context) {
    session->callback = callback;
    session->context = context;
    int code = curl.easy_setopt(session->handle, PREREQFUNCTION, on_ready);
    session->lacks_ready = code == UNKNOWN_OPTION;
    if (session->lacks_ready) {
        code = on_ready(session, NULL, NULL, 0, 0) ? ABORTED_BY_CALLBACK : 0;
    } else {
        SET(PREREQDATA, session);
    }
    SET(ERRORBUFFER, session->error);
    SET(HEADERFUNCTION, on_line);
    SET(HEADERDATA, session);
    SET(WRITEFUNCTION, on_body);
    SET(WRITEDATA, session);
    SET(READFUNCTION, on_upload);
    SET(READDATA, session);
    SET(XFERINFOFUNCTION, on_progress);
    SET(XFERINFODATA, session);
    SET(NOPROGRESS, 0L);
    if (body != NULL) {
        SET(POSTFIELDSIZE_LARGE, (int64_t)count);
        SET(POSTFIELDS, body);
    }
    return code == 0 ? curl.easy_perform(session->handle) : code;
}
