import Linux
import PeerWire
import Records
import Replica

/// Takes the requests of `daybook token reset`.
///
/// Any local user can connect, so the socket is polled and never wakes the node's loop.
///
/// That is the abstract Unix socket `@daybook/DEVICE/INODE`, named after the node's file `lock`. A socket
/// file would outlast a crash and disturb copies. It would also need a short path, and a file system
/// with room and support for it.
///
/// An abstract socket has no permissions. So each end requires that the other runs as root, as the
/// owner of `lock`, or as its own user. A request must also carry a writable descriptor of `lock`,
/// which a container that shares only the host's network cannot get. A node that cannot listen logs a
/// warning, and runs.
struct OwnerRequests {
    private static let intervalNanoseconds: UInt64 = 100_000_000

    private var socket: OwnerSocket?
    private var nextPoll: Instant = .zero

    /// A node runs without the socket if it cannot have one.
    mutating func listen(for lock: borrowing FileLock, _ log: ServerLog) {
        do { socket = try OwnerSocket(for: lock) } catch {
            log.write(.warning, "`daybook token reset` is unavailable", [("why", "\(error)")])
        }
    }

    mutating func poll(for lock: borrowing FileLock, _ replica: inout Replica, _ turn: inout Turn) {
        guard turn.now >= nextPoll else { return }
        nextPoll = turn.now.advanced(byNanoseconds: Self.intervalNanoseconds)
        socket?.respond(for: lock) { request in
            guard let reset = try? TokenReset(0..<request.count, request.span) else { return nil }
            return replica.resetToken(reset, &turn).rawValue
        }
    }
}
