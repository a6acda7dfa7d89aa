internal import CLinux
internal import Glibc

/// A file, or standard input, that is read from its beginning to its end.
package struct InputFile: ~Copyable {
    private let descriptor: FileDescriptor
    private let name: String
    /// Bytes of a regular file when it was opened; nil for pipes and terminals.
    package let size: UInt64?
    /// Where reading began: somebody may have read standard input before.
    private let start: off_t

    /// Opens `path`; `-` is standard input.
    package init(_ path: String) throws(SystemError) {
        let name = path == "-" ? "read standard input" : "read \(path)"
        let opened =
            try path == "-" ? duplicate(.input, name) : SmallFile.open(path, O_RDONLY)
        var status = stat()
        _ = try checkedByErrno(unsafe fstat(opened.number, &status), name)
        guard status.st_mode & S_IFMT != S_IFDIR else {
            throw SystemError(call: name, code: EISDIR)
        }
        size = status.st_mode & S_IFMT == S_IFREG ? UInt64(clamping: status.st_size) : nil
        start = size == nil ? 0 : lseek(opened.number, 0, SEEK_CUR)
        descriptor = opened
        self.name = name
    }

    /// Goes back to where reading began. For regular files alone.
    package mutating func rewind() throws(SystemError) {
        _ = try checkedByErrno(lseek(descriptor.number, start, SEEK_SET), name)
    }

    /// Whether bytes, or the end, are there or come within so many milliseconds.
    package func hasMore(withinMilliseconds limit: Int32) throws(SystemError) -> Bool {
        var request = pollfd(fd: descriptor.number, events: Int16(POLLIN), revents: 0)
        let count = unsafe poll(&request, 1, limit)
        if count < 0, errno == EINTR { return false }
        return try checkedByErrno(count, name) > 0
    }

    /// Appends at most `limit` bytes that follow, waiting for them; false at the end.
    package mutating func read(
        into bytes: inout [UInt8], limit: Int
    ) throws(SystemError) -> Bool {
        precondition(limit > 0, "a read of \(limit) bytes")
        let number = descriptor.number
        while true {
            var count = 0
            var code: Int32 = 0
            bytes.append(addingCapacity: limit) { output in
                unsafe output.withUnsafeMutableBufferPointer { buffer, written in
                    count = unsafe Glibc.read(number, buffer.baseAddress, limit)
                    code = count < 0 ? errno : 0
                    written = max(count, 0)
                }
            }
            if code == EINTR { continue }
            guard code == 0 else { throw SystemError(call: name, code: code) }
            return count > 0
        }
    }
}

/// A new file, or standard output, that is written from its beginning to its end.
package struct OutputFile: ~Copyable {
    private let descriptor: FileDescriptor
    private let name: String
    private let isFile: Bool
    /// Its name once it is whole, where it has another one until then.
    private let finalPath: String?
    /// Only for a terminal.
    private var escaper: TerminalEscaper?

    /// Standard output. If it is a terminal, control characters are escaped.
    package init() throws(SystemError) {
        name = "write standard output"
        isFile = false
        finalPath = nil
        escaper = StandardStream.output.isTerminal ? TerminalEscaper() : nil
        descriptor = try duplicate(.output, name)
    }

    /// Makes `path`, which must not exist.
    package init(creating path: String, mode: UInt32 = 0o600) throws(SystemError) {
        name = "write \(path)"
        isFile = true
        finalPath = nil
        descriptor = try SmallFile.open(path, O_WRONLY | O_CREAT | O_EXCL, mode: mode)
    }

    /// Makes `path`, which must not exist, by `finish`: until then it is called `PATH.part`.
    package init(finishing path: String, mode: UInt32 = 0o600) throws(SystemError) {
        name = "write \(path)"
        isFile = true
        finalPath = path
        guard !SmallFile.exists(path) else { throw SystemError(call: name, code: EEXIST) }
        // What a run left that came to nothing.
        _ = unsafe unlink(Self.part(path))
        descriptor = try SmallFile.open(
            Self.part(path), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, mode: mode)
    }

    private static func part(_ path: String) -> String { path + ".part" }

    /// Writes all bytes in `range`, waiting for room. Durable after `finish` alone.
    package mutating func write(
        _ bytes: [UInt8], _ range: Range<Int>
    ) throws(SystemError) {
        if let escaped: [UInt8] = escaper?.escape(bytes[range]) {
            try writeUnescaped(escaped, 0..<escaped.count)
        } else {
            try writeUnescaped(bytes, range)
        }
    }

    private func writeUnescaped(_ bytes: [UInt8], _ range: Range<Int>) throws(SystemError) {
        let number = descriptor.number
        var offset = range.lowerBound
        let end = range.upperBound
        while offset < end {
            let count = unsafe bytes.withUnsafeBytes { buffer in
                let rest = unsafe UnsafeRawBufferPointer(rebasing: buffer[offset..<end])
                return unsafe Glibc.write(number, rest.baseAddress, rest.count)
            }
            if count < 0, errno == EINTR { continue }
            offset += try checkedByErrno(count, name)
        }
    }

    /// Returns once what was written is on the disk, or was read from the pipe. Throws EPIPE if the pipe
    /// is closed first, or within the grace period: a reader such as `head` reads more than it uses.
    package func waitUntilTaken(graceMilliseconds: Int32) throws(SystemError) {
        var status = stat()
        _ = try checkedByErrno(unsafe fstat(descriptor.number, &status), name)
        if status.st_mode & S_IFMT == S_IFREG {
            _ = try checkedByErrno(fsync(descriptor.number), name)
        }
        try waitUntilRead(graceMilliseconds: graceMilliseconds)
    }

    /// Waits as `waitUntilTaken` does for a pipe, and returns at once for anything else.
    package func waitUntilRead(graceMilliseconds: Int32 = 0) throws(SystemError) {
        var status = stat()
        _ = try checkedByErrno(unsafe fstat(descriptor.number, &status), name)
        guard status.st_mode & S_IFMT == S_IFIFO else { return }
        var unread: Int32 = 0
        // The kernel has no event for a pipe that becomes empty.
        var pauseMicroseconds: UInt32 = 20
        while true {
            _ = try checkedByErrno(unsafe ioctl(descriptor.number, UInt(FIONREAD), &unread), name)
            var request = pollfd(fd: descriptor.number, events: 0, revents: 0)
            if unsafe poll(&request, 1, unread > 0 ? 0 : graceMilliseconds) > 0 {
                throw SystemError(call: name, code: EPIPE)
            }
            guard unread > 0 else { return }
            usleep(pauseMicroseconds)
            pauseMicroseconds = min(2 * pauseMicroseconds, 10_000)
        }
    }

    /// Deletes `PATH.part`, if `finish` has not given it its name.
    package func discardUnfinished() {
        if let finalPath { _ = unsafe unlink(Self.part(finalPath)) }
    }

    /// Makes a file durable; of standard output nothing is promised.
    package mutating func finish() throws(SystemError) {
        guard isFile else { return }
        _ = try checkedByErrno(fsync(descriptor.number), name)
        guard let finalPath else { return }
        guard !SmallFile.exists(finalPath) else { throw SystemError(call: name, code: EEXIST) }
        _ = try checkedByErrno(unsafe Glibc.rename(Self.part(finalPath), finalPath), name)
        try SmallFile.syncDirectory(SmallFile.parent(of: finalPath))
    }
}

/// A file, or standard output, that grows at its end: a log.
package struct AppendedFile: ~Copyable, Sendable {
    private let descriptor: FileDescriptor
    private let name: String

    /// Opens `path`, making it when it is missing; `-` is standard output.
    package init(_ path: String, mode: UInt32 = 0o640) throws(SystemError) {
        name = path == "-" ? "write standard output" : "write \(path)"
        descriptor =
            try path == "-"
            ? duplicate(.output, name)
            : SmallFile.open(path, O_WRONLY | O_APPEND | O_CREAT, mode: mode)
    }

    /// Writes all of `bytes`, waiting for room. Not durable: a power cut may take it.
    package func write(_ bytes: [UInt8]) throws(SystemError) {
        var offset = 0
        while offset < bytes.count {
            let count = unsafe bytes.withUnsafeBytes { buffer in
                let rest = unsafe UnsafeRawBufferPointer(rebasing: buffer[offset...])
                return unsafe Glibc.write(descriptor.number, rest.baseAddress, rest.count)
            }
            if count < 0, errno == EINTR { continue }
            offset += try checkedByErrno(count, name)
        }
    }
}

/// A descriptor of its own for a standard stream, so that closing it leaves the stream open.
private func duplicate(
    _ stream: StandardStream, _ name: String
) throws(SystemError) -> FileDescriptor {
    FileDescriptor(adopting: try checkedByErrno(fcntl(stream.rawValue, F_DUPFD_CLOEXEC, 3), name))
}
