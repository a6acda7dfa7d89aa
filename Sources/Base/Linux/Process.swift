internal import CLinux
internal import Glibc

/// A signal that asks the process for something.
package enum Signal: Equatable, Sendable {
    case terminate
    case interrupt
    case hangUp

    private var number: Int32 {
        switch self {
        case .terminate: SIGTERM
        case .interrupt: SIGINT
        case .hangUp: SIGHUP
        }
    }

    package var ending: JobEnding { .killed(signal: number) }

    /// Whether the process was told to ignore it, as by `nohup`. A `SignalWatch` gets it anyway.
    package var isIgnored: Bool {
        var action = sigaction()
        _ = unsafe sigaction(number, nil, &action)
        return unsafe unsafeBitCast(action.__sigaction_handler, to: Int.self)
            == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}

/// SIGTERM, SIGINT and SIGHUP as readable events; SIGPIPE is ignored from then on.
package struct SignalWatch: ~Copyable, Sendable {
    /// Becomes readable when a signal waits; for a poller.
    package let descriptor: FileDescriptor

    /// Make it on the first thread, before any other is started: they inherit what is blocked.
    package init() throws(SystemError) {
        descriptor = FileDescriptor(adopting: try checked(daybook_signal_watch(), "signalfd"))
    }

    /// The next signal that came, nil when none waits.
    package func next() throws(SystemError) -> Signal? {
        let number = try checked(daybook_signal_next(descriptor.number), "read signalfd")
        switch number {
        case 0: return nil
        case SIGTERM: return .terminate
        case SIGINT: return .interrupt
        case SIGHUP: return .hangUp
        default: preconditionFailure("signal \(number) is not watched")
        }
    }
}

/// Facts about this process, and its end.
package enum Process {
    /// Runs a script of bash, with `argument` as `$1`, and returns its exit status. A pipeline fails with any
    /// of its commands.
    package static func run(script: String, argument: String) throws(SystemError) -> Int32 {
        try checked(unsafe daybook_run_script(script, argument), "run bash")
    }

    package static var identifier: Int32 { getpid() }

    /// The program's name as its caller gave it, with any path.
    package static var name: String {
        guard let text = unsafe daybook_argument(0) else { return "daybook" }
        return unsafe String(cString: text)
    }

    /// The words behind the program's name.
    package static var arguments: [String] {
        var found: [String] = []
        while let text = unsafe daybook_argument(Int32(found.count + 1)) {
            found.append(unsafe String(cString: text))
        }
        return found
    }

    /// Bytes of physical memory in use; 0 where /proc is not mounted.
    package static var residentBytes: Int {
        guard let bytes = try? SmallFile.read("/proc/self/statm", limit: 4_096),
            case let fields = String(decoding: bytes, as: UTF8.self).split(separator: " "),
            fields.count > 1, let pages = Int(fields[1])
        else { return 0 }
        return pages * sysconf(Int32(_SC_PAGESIZE))
    }

    /// Processor time of all threads since the start, user and kernel.
    package static var processorNanoseconds: UInt64 { daybook_clock(2) }

    /// Cores that this process may run on, at least 1.
    package static var coreCount: Int { max(1, Int(daybook_processor_count())) }

    /// Lets SIGTERM, SIGINT and SIGHUP end the first process of a container, as they end any other.
    /// A `SignalWatch` still takes them over.
    package static func restoreSignalDefaultsAsInit() { daybook_signal_defaults_for_init() }

    /// Raises the limit of open descriptors to what the system allows, and returns it.
    package static func raiseDescriptorLimit() throws(SystemError) -> Int {
        Int(try checked(daybook_raise_file_limit(), "raise the limit of open files"))
    }

    /// Ends the process at once, flushing standard output.
    ///
    /// No exit handlers are run: they free what other threads still use, OpenSSL's among them.
    package static func exit(_ code: Int32) -> Never {
        fflush(nil)
        _exit(code)
    }
}

/// The process's environment variables.
package enum Environment {
    /// The variable's value; nil when it is not set.
    package static func value(_ name: String) -> String? {
        unsafe getenv(name).map { unsafe String(cString: $0) }
    }

    /// All variables whose names begin with `prefix`, sorted by name.
    package static func variables(prefix: String) -> [(name: String, value: String)] {
        var found: [(name: String, value: String)] = []
        var position = 0
        while let text = unsafe daybook_environment(position) {
            position += 1
            let parts = unsafe String(cString: text).split(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, parts[0].hasPrefix(prefix) else { continue }
            found.append((String(parts[0]), String(parts[1])))
        }
        return found.sorted { $0.name < $1.name }
    }
}

/// A standard stream of the process. A terminal gets what is written through a `TerminalEscaper`; a
/// file or pipe gets it unchanged.
package enum StandardStream: Int32, Sendable {
    case input = 0
    case output = 1
    case error = 2

    /// One for each stream, by its number: a write may end inside a character.
    private static let escapers: Locked<[TerminalEscaper]> = Locked(
        [TerminalEscaper](repeating: TerminalEscaper(), count: 3))

    /// Whether a person sits at it.
    package var isTerminal: Bool { isatty(rawValue) == 1 }

    /// Characters in a line of the terminal; nil when it is none.
    package var terminalColumns: Int? {
        let columns = Int(daybook_terminal_columns(rawValue))
        return columns > 0 ? columns : nil
    }

    /// Writes all of `text` in one call where the kernel takes it whole, so that lines of several
    /// threads stay apart. A reader that is gone is not an error: there is nobody to tell.
    package func write(_ text: String) {
        write(Array(text.utf8))
    }

    package func write(_ bytes: [UInt8]) { writeUnescaped(escapedIfTerminal(bytes)) }

    /// Erases the terminal's current line, such as a progress line, and writes `text` in its place.
    /// A file or pipe gets only the text.
    package func replaceLine(with text: String) {
        let erase: [UInt8] = isTerminal ? Array("\r\u{1B}[K".utf8) : []
        writeUnescaped(erase + escapedIfTerminal(Array(text.utf8)))
    }

    private func escapedIfTerminal(_ bytes: [UInt8]) -> [UInt8] {
        guard isTerminal else { return bytes }
        return Self.escapers.withLock { $0[Int(rawValue)].escape(bytes[...]) }
    }

    private func writeUnescaped(_ bytes: [UInt8]) {
        unsafe bytes.withUnsafeBytes { buffer in
            var offset = 0
            while offset < buffer.count {
                let rest = unsafe UnsafeRawBufferPointer(rebasing: buffer[offset...])
                let count = unsafe Glibc.write(rawValue, rest.baseAddress, rest.count)
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { return }
                offset += count
            }
        }
    }

    /// Longest text that `offer` writes whole: what the kernel writes to a pipe in one piece.
    package static let offeredBytes = 4_096

    /// Writes `text` unless its reader stands still and has no room for it: then nothing is written, and
    /// the result is false. Of a longer text than `offeredBytes` the end is left out.
    ///
    /// Others who write to the same pipe may take the room in between.
    package func offer(_ text: String) -> Bool {
        var state = pollfd(fd: rawValue, events: Int16(POLLOUT), revents: 0)
        guard unsafe poll(&state, 1, 0) != 0 else { return false }
        var bytes: [UInt8] = escapedIfTerminal(Array(text.utf8))
        if bytes.count > Self.offeredBytes {
            var end: Int = Self.offeredBytes - 1
            while end > 0, bytes[end] & 0xC0 == 0x80 { end -= 1 }
            bytes = Array(bytes[..<end]) + [UInt8(ascii: "\n")]
        }
        writeUnescaped(bytes)
        return true
    }

    /// Asks on the terminal for a line, which is not shown as it is typed.
    package static func readHidden(prompt: String) -> String {
        guard let line = unsafe getpass(prompt) else { return "" }
        return unsafe String(cString: line)
    }

    /// A line that was typed at the terminal within the time; nil without one. A process in the
    /// background reads nothing, because that would stop it.
    package static func typedLine(withinMilliseconds milliseconds: Int32) -> String? {
        var state = pollfd(fd: input.rawValue, events: Int16(POLLIN), revents: 0)
        guard unsafe poll(&state, 1, milliseconds) > 0 else { return nil }
        var bytes = [UInt8](repeating: 0, count: 4_096)
        let isInForeground = tcgetpgrp(input.rawValue) == getpgrp()
        let count = isInForeground ? unsafe Glibc.read(input.rawValue, &bytes, 4_096) : 0
        guard count > 0 else {
            Thread.sleep(milliseconds: milliseconds)
            return nil
        }
        return String(decoding: bytes[..<count].prefix { $0 != 0x0A }, as: UTF8.self)
    }

    /// All bytes up to the end; throws EFBIG beyond `limit`.
    package func readAll(limit: Int) throws(SystemError) -> [UInt8] {
        try SmallFile.readAll(rawValue, limit: limit, "read standard stream \(rawValue)")
    }
}
