#ifndef DAYBOOK_CCURL_H
#define DAYBOOK_CCURL_H

#include <stddef.h>
#include <stdint.h>

// The system's libcurl, loaded at run time. Its headers are not used: they would compile options
// that the oldest supported release lacks.

/// Loads and initializes the library. Returns NULL, or the reason, which is valid until this
/// thread's next call. May be called again after a failure, but by one thread at a time.
const char *daybook_curl_load(void);

// Everything below needs a successful daybook_curl_load.

/// As 0xMMmmpp: major, minor, patch.
uint32_t daybook_curl_version(void);
int daybook_curl_has_protocol(const char *name);
/// The number of the option with this name, without "CURLOPT_"; -1 if there is none.
int daybook_curl_option_number(const char *name);
const char *daybook_curl_error_text(int code);

/// One easy handle with its connection. One thread at a time may use it.
typedef struct daybook_curl daybook_curl;

/// NULL without memory.
daybook_curl *daybook_curl_open(void);
void daybook_curl_close(daybook_curl *session);
/// Forgets all options, and keeps the connection.
void daybook_curl_reset(daybook_curl *session);

// These return a CURLcode. Texts are copied; NULL clears an option.
int daybook_curl_set_number(daybook_curl *session, int option, long value);
int daybook_curl_set_text(daybook_curl *session, int option, const char *value);
/// Adds an item to an option that takes a list.
int daybook_curl_append(daybook_curl *session, int option, const char *item);

/// A CURLINFO of the last transfer that is a long or a curl_off_t; 0 if it is unknown.
int64_t daybook_curl_number(daybook_curl *session, int item);
/// The details of the last transfer's error; may be empty.
const char *daybook_curl_error_details(const daybook_curl *session);

enum {
    /// Connected, after TLS and login, and before each request.
    DAYBOOK_CURL_READY = 0,
    /// `bytes`: one line of an HTTP head or an SMTP reply.
    DAYBOOK_CURL_LINE = 1,
    /// `bytes`: a part of the response's body.
    DAYBOOK_CURL_BODY = 2,
    /// Write up to `count` bytes to `bytes`, and return how many; 0 ends the upload.
    DAYBOOK_CURL_UPLOAD = 3,
    /// At least once a second. `count`: bytes sent so far.
    DAYBOOK_CURL_PROGRESS = 4,
};

/// A negative result aborts the transfer.
typedef long (*daybook_curl_callback)(void *context, int event, char *bytes, size_t count);

/// Runs one transfer, and returns a CURLcode. `body`, unless NULL, is posted without a copy.
/// The caller must ignore or block SIGPIPE, which TLS can raise on a closed connection.
int daybook_curl_perform(daybook_curl *session, const void *body, size_t count,
                         daybook_curl_callback callback, void *context);

#endif
