#ifndef DAYBOOK_CLINUX_H
#define DAYBOOK_CLINUX_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

// Linux calls that the Swift module of the C library hides (they need _GNU_SOURCE), macros, and
// calls whose C types do not import well. Every function that can fail returns the negated errno.

/// One descriptor that became ready: the token it was registered with, and `DAYBOOK_READY_*` bits.
struct daybook_readiness {
    uint64_t token;
    uint32_t bits;
};

enum {
    DAYBOOK_READY_READ = 1,
    DAYBOOK_READY_WRITE = 2,
    DAYBOOK_READY_HANG_UP = 4,
    /// Most events of one daybook_epoll_wait.
    DAYBOOK_EPOLL_BATCH = 512,
    /// Room for any socket address.
    DAYBOOK_ADDRESS_BYTES = 128,
};

// Errors.
const char *daybook_error_text(int code);
const char *daybook_error_name(int code);
const char *daybook_resolver_text(int code);

// epoll and eventfd.
int daybook_epoll_create(void);
int daybook_epoll_add(int epoll, int descriptor, uint64_t token, uint32_t bits);
int daybook_epoll_modify(int epoll, int descriptor, uint64_t token, uint32_t bits);
int daybook_epoll_remove(int epoll, int descriptor);
/// Waits at most `nanoseconds` (negative: without end); returns how many of `events` were written.
/// An interrupting signal counts as nothing ready.
int daybook_epoll_wait(
    int epoll, struct daybook_readiness *events, int capacity, int64_t nanoseconds);
int daybook_eventfd_create(int blocking);

// Sockets. Addresses are the bytes of a sockaddr. All sockets are non-blocking and close-on-exec.
/// Writes the resolver's canonical name of a host, or an empty text if it has none.
void daybook_canonical_name(const char *host, char *text, size_t capacity);
/// Whether an interface of this host has the address.
int daybook_is_own_address(const uint8_t *address, uint32_t length);
/// Writes at most `capacity` addresses of a host, each DAYBOOK_ADDRESS_BYTES behind the last, and their
/// lengths. Returns how many, or a negative code for daybook_resolver_text. With `numeric` nothing is
/// looked up.
int daybook_resolve(
    const char *host, const char *port, int numeric, uint8_t *addresses, uint32_t *lengths,
    int capacity);
/// Whether the code says that a host is no numeric address.
int daybook_is_name(int code);
int daybook_listen(const uint8_t *address, uint32_t length, int backlog);
/// Listens on every address of IPv6 and IPv4 at the port of `address`, which is 0.0.0.0. On a host
/// without IPv6 it listens on `address`.
int daybook_listen_everywhere(const uint8_t *address, uint32_t length, int backlog);
/// Lets the kernel make its table of this process's descriptors long enough for `count` of them.
int daybook_reserve_descriptors(int descriptor, int count);
/// Bounds what the kernel keeps for each connection to come: bytes that were received and not read
/// (SO_RCVBUF), and those that were written and not sent (TCP_NOTSENT_LOWAT).
int daybook_limit_buffers(int listener, int received, int unsent);
int daybook_accept(int listener);
/// Begins to connect; the socket becomes writable when it is decided.
int daybook_connect(const uint8_t *address, uint32_t length);
/// 0 when connected, else the negated error of the attempt.
int daybook_connect_result(int descriptor);
int daybook_socket_pair(int descriptors[2]);
/// Listens on, or connects to, the abstract socket that is named after the open `file`.
int daybook_owner_socket(int file, int listens);
/// Sends one message, and `file` with it.
long daybook_owner_send(int descriptor, int file, const uint8_t *bytes, size_t count);
/// Receives one message. -EACCES unless it came with a writable descriptor of `file`.
long daybook_owner_receive(int descriptor, int file, uint8_t *bytes, size_t capacity);
long daybook_receive(int descriptor, void *buffer, size_t count);
long daybook_send(int descriptor, const void *buffer, size_t count);
int daybook_shutdown_write(int descriptor);
/// 1 when a TCP connection is over, in order or by a reset; 0 before.
int daybook_connection_is_over(int descriptor);
/// Bytes that were written and that the peer has not acknowledged yet (SIOCOUTQ).
int daybook_unacknowledged_bytes(int descriptor);
/// Sets whether closing the socket drops unsent bytes and resets the connection (SO_LINGER).
int daybook_reset_at_close(int descriptor, int is_on);
/// Ends the connection once sent bytes are unacknowledged for so long (TCP_USER_TIMEOUT).
int daybook_limit_silence(int descriptor, unsigned milliseconds);
/// Writes "host:port" (numeric, IPv6 in brackets) of this end or of the peer. An IPv4 client of an
/// IPv6 socket gets its IPv4 address.
int daybook_socket_name(int descriptor, int peer, char *text, size_t capacity);

// Files.
/// Writes all parts at `offset`, going on after short writes; returns 0. Changes `parts`.
int daybook_write_at(int descriptor, struct iovec *parts, int count, int64_t offset);
/// Has the disk begin with the bytes from `offset` to `end`, and waits for those of the file before
/// them: so that others' writes queue behind one piece, not behind a whole file. Not durable yet.
int daybook_write_back(int descriptor, int64_t offset, int64_t end);
/// A directory stream over its own open of the descriptor; NULL and errno on failure.
void *daybook_directory_open(int directory);
/// Writes the next name; 1 when there was one, 0 at the end.
int daybook_directory_next(void *stream, char *name, size_t capacity, int *is_regular);
void daybook_directory_close(void *stream);
/// Device, inode, size, permission bits and owner of a name; symbolic links are followed.
struct daybook_file_status {
    uint64_t device;
    uint64_t inode;
    int64_t byte_count;
    uint32_t mode;
    uint32_t is_regular;
    uint64_t link_count;
    uint32_t owner;
};
int daybook_file_status_at(int directory, const char *name, struct daybook_file_status *status);
int daybook_file_status_of(int descriptor, struct daybook_file_status *status);
/// Of a file system: what this user may still write to it, and all of it.
struct daybook_room {
    uint64_t free_bytes;
    uint64_t total_bytes;
    /// Inodes; UINT64_MAX where the file system has no limit.
    uint64_t free_files;
};
int daybook_room(int descriptor, struct daybook_room *room);
/// The magic number of the file system that holds `path` (statfs(2)).
int64_t daybook_file_system_type(const char *path);
/// Appends all that follows in one regular file to another; a file system that can shares the bytes.
int daybook_copy_file(int from, int to);
/// Locks one byte until this open file is closed (F_OFD_SETLK). Returns 1, or 0 if another has the lock.
int daybook_lock_byte(int descriptor, int offset, int waits);
/// 1 if another open file has locked the byte, else 0.
int daybook_byte_is_locked(int descriptor, int offset);

// The process.
/// Blocks SIGTERM, SIGINT and SIGHUP for this thread and those it starts later, ignores SIGPIPE,
/// and returns a non-blocking descriptor that delivers the blocked ones.
int daybook_signal_watch(void);
/// The kernel drops signals that process 1 does not handle. In that process, this makes SIGTERM, SIGINT
/// and SIGHUP end it with 128 and the signal's number, unless they are blocked or ignored.
void daybook_signal_defaults_for_init(void);
/// The next signal, 0 when none waits.
int daybook_signal_next(int descriptor);
/// Raises the soft limit of open files to the hard one and returns it.
int64_t daybook_raise_file_limit(void);
/// Runs `script` by bash with `pipefail`, and with `argument` as $1. Returns its exit status, or 128 and
/// the signal that ended it.
int daybook_run_script(const char *script, const char *argument);
/// Starts `program` in a session of its own, without Daybook's variables, and returns its id. The kernel
/// kills it when the calling thread ends. `words` has `count` texts in a row, its name first, and then
/// `added` variables. Its output is appended to the file `output`, or to standard error if that is empty.
int daybook_spawn_bound(const char *program, const char *words, int count, int added, const char *output);
int daybook_processor_count(void);
int daybook_terminal_columns(int descriptor);
void daybook_name_thread(const char *name);
/// Lets the calling thread give way to others: nice 10, for good.
void daybook_lower_thread(void);
/// Asks for a time slice of 0.2 ms for the calling thread. Failures are ignored.
void daybook_shorten_time_slice(void);
/// Nanoseconds of clock `which`: 0 monotonic, 1 wall, 2 this process's processor time.
uint64_t daybook_clock(int which);
/// What `main` got at `position`, the program's name first; NULL past the end.
const char *daybook_argument(int position);
/// The environment's string number `position`, NULL past the end.
const char *daybook_environment(size_t position);

// The job of `daybook run`. Only the first thread calls these. `position` is that of the job's program
// among the arguments of `main`.
enum {
    /// Bytes that are kept of the end of each stream.
    DAYBOOK_OUTPUT_BYTES = 8192,
};
struct daybook_job_end {
    int exit_code;
    /// The signal that ended it, or 0.
    int signal;
    /// The errno if its program could not be started, or 0.
    int exec_error;
    /// Whether the wrapper got SIGTERM, SIGINT or SIGQUIT meanwhile.
    int was_asked_to_end;
};
/// Keeps files from getting the numbers of closed standard streams, and ignores SIGPIPE and SIGXFSZ.
void daybook_job_prepare(void);
/// Creates the job's process, which waits for daybook_job_run, and returns its id. This process loses its
/// standard input and output. No other thread may have been started.
int daybook_job_fork(int position, int keeps_output);
/// Lets the job start, and forwards signals until it has ended.
struct daybook_job_end daybook_job_run(void);
/// Replaces this process by the job, with the signal state that it inherited. Returns only an errno.
int daybook_job_exec(int position);
/// After the job: waits until the descriptor is readable, or for the timeout (negative: none). After
/// SIGTERM, SIGINT or SIGQUIT, this wait and each later one take at most 2 seconds more.
void daybook_job_await(int descriptor, int milliseconds);
/// A descriptor that becomes readable when all that the job wrote to standard output (0) or error (1) has
/// been passed on; -1 if there is nothing to wait for.
int daybook_output_drain(int index);
/// Whether the job wrote bytes to either stream that could not be passed on. `only_files`: to a file.
int daybook_output_was_discarded(int only_files);
/// Writes the last DAYBOOK_OUTPUT_BYTES of that stream at most, and the count of all its bytes.
size_t daybook_output_tail(int index, uint8_t *bytes, uint64_t *total);
/// Ends this process by the signal, without a core file. Returns only in process 1.
void daybook_end_by_signal(int number);
/// Such as "TERM"; NULL for a signal without a name.
const char *daybook_signal_name(int number);
/// Nanoseconds since the machine started, including the time that it was suspended.
uint64_t daybook_boot_clock(void);

// Crashes.
/// Makes traps and other fatal signals write a log line before they end the process.
void daybook_crash_install(const char *version);
/// Gives the calling thread a stack on which a stack overflow can be reported.
void daybook_crash_prepare_thread(void);
/// What the calling thread works on, for its hook; 0 for nothing.
void daybook_crash_set_tag(uint64_t tag);
/// `hook` runs before the log line if the calling thread crashes with a tag set; NULL for none.
void daybook_crash_set_hook(void (*hook)(uint64_t tag, void *context), void *context);

/// The columns that a Unicode scalar takes in a terminal; -1 if the C library does not know.
int daybook_terminal_width(uint32_t scalar);

// Tell ThreadSanitizer that a lock at `place` was taken or is about to be let go of. They do
// nothing in any other build.
void daybook_sanitizer_acquire(void *place);
void daybook_sanitizer_release(void *place);

#endif
