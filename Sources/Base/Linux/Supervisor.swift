internal import CLinux
internal import Glibc

/// The service manager that started this process, such as systemd, and what it is told (sd_notify(3)):
/// when the service serves, reloads and ends, and that its event loops turn. Without one nothing happens.
package final class Supervisor: Sendable {
    private struct State: Sendable {
        var isReady = false
        /// The current step of a slow startup, for the status line.
        var work = ""
        /// When each event loop said last that it turns.
        var beats: [String: UInt64] = [:]
        /// When the manager was told last that all of them do.
        var toldAt: UInt64 = 0
    }

    /// That of this process.
    package static let present = Supervisor(
        socket: Environment.value("NOTIFY_SOCKET"),
        watchdogNanoseconds: watchdog(
            Environment.value("WATCHDOG_USEC"), for: Environment.value("WATCHDOG_PID")))
    /// How often a long start is reported.
    private static let reportMilliseconds: Int32 = 5_000

    /// A `sockaddr_un`; nil without a manager.
    private let address: [UInt8]?
    /// After so long without a sign of life the manager ends this process; nil for never.
    private let watchdogNanoseconds: UInt64?
    private let state = Locked(State())

    package init(socket: String?, watchdogNanoseconds: UInt64? = nil) {
        address = socket.flatMap(Self.address)
        self.watchdogNanoseconds = address == nil ? nil : watchdogNanoseconds
    }

    /// The time in WATCHDOG_USEC, if it is meant for this process.
    private static func watchdog(_ microseconds: String?, for process: String?) -> UInt64? {
        guard process.map({ $0 == "\(getpid())" }) ?? true,
            let time = microseconds.flatMap({ UInt64($0) }), time > 0, time < 1 << 50
        else { return nil }
        return time * 1_000
    }

    // MARK: The service

    /// The service serves from now on.
    package func ready(_ status: String) {
        state.withLock { $0.isReady = true }
        send("READY=1\nSTATUS=\(Self.line(status))", waits: true)
    }

    /// One line for people, as `systemctl status` shows it.
    package func report(_ status: String) { send("STATUS=\(Self.line(status))") }

    package func stopping() { send("STOPPING=1", waits: true) }

    /// Reads settings anew by `body`. The manager waits for its end.
    package func reload(_ body: () -> Void) {
        // A service that still starts would seem to be ready.
        let isReady = state.withLock { $0.isReady }
        if isReady {
            let now = Clock.monotonicNanoseconds() / 1_000
            send("RELOADING=1\nMONOTONIC_USEC=\(now)", waits: true)
        }
        body()
        if isReady { send("READY=1", waits: true) }
    }

    // MARK: Signs of life

    /// The event loop `name` turns. Loops say so at least once a second. The manager hears of it while
    /// each of them has said so within half of its patience.
    package func beat(_ name: String, now: UInt64) {
        guard let watchdogNanoseconds else { return }
        let tells = state.withLock { state in
            state.beats[name] = now
            guard now >= state.toldAt + watchdogNanoseconds / 4,
                state.beats.values.allSatisfy({ $0 + watchdogNanoseconds / 2 > now })
            else { return false }
            state.toldAt = now
            return true
        }
        if tells { send("WATCHDOG=1") }
    }

    /// Names the part of a long start that begins now.
    package func works(on what: String) { state.withLock { $0.work = what } }

    /// Runs `body`, which may keep this thread for minutes, such as a recovery. Meanwhile the manager is
    /// told what is done, since when, and not to end it.
    package func during<Value>(_ what: String, _ body: () throws -> Value) throws -> Value {
        works(on: what)
        guard address != nil else { return try body() }
        let end = try Mailbox<Bool>(isBlocking: true)
        let begin = Clock.monotonicNanoseconds()
        let thread = try Thread.start(name: "start-report") { [self] in
            var messages: [Bool] = []
            while true {
                end.waitAndTake(into: &messages, milliseconds: Self.reportMilliseconds)
                guard messages.isEmpty else { return }
                let seconds = (Clock.monotonicNanoseconds() - begin) / 1_000_000_000
                let work = state.withLock { $0.work }
                send("WATCHDOG=1\nSTATUS=\(Self.line(work)); started \(seconds) s ago")
            }
        }
        let result = Result { try body() }
        end.put(true)
        thread.join()
        return try result.get()
    }

    // MARK: The socket

    /// `waits`: for messages that must not be lost; others are dropped while the manager is busy.
    private func send(_ message: String, waits: Bool = false) {
        guard let address else { return }
        let socket = Glibc.socket(
            AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return }
        let descriptor = FileDescriptor(adopting: socket)
        let flags = Int32(MSG_NOSIGNAL) | (waits ? 0 : Int32(MSG_DONTWAIT))
        let text = Array(message.utf8)
        unsafe address.withUnsafeBytes { address in
            guard let start = address.baseAddress else { return }
            repeat {
                let count = unsafe sendto(
                    descriptor.number, text, text.count, flags,
                    start.assumingMemoryBound(to: sockaddr.self), socklen_t(address.count))
                if count >= 0 || errno != EINTR { return }
            } while true
        }
    }

    /// The address of a socket by its path, or by an abstract name behind `@`; nil for other kinds.
    static func address(_ name: String) -> [UInt8]? {
        var bytes = Array(name.utf8)
        guard let first = bytes.first, bytes.count < 108 else { return nil }
        switch first {
        case UInt8(ascii: "/"): bytes.append(0)
        case UInt8(ascii: "@"): bytes[0] = 0
        default: return nil
        }
        let family = UInt16(AF_UNIX)
        return (family.bigEndian == family ? [0, UInt8(family)] : [UInt8(family), 0]) + bytes
    }

    private static func line(_ text: String) -> String {
        String(text.map { $0.isNewline ? " " : $0 })
    }
}
