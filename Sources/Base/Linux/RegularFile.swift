internal import Glibc

/// A regular file of another program, open for reading. Opening it never waits for a writer.
package final class RegularFile {
    private let descriptor: FileDescriptor
    private let path: String
    /// When it was opened.
    package let size: Int
    /// Its last change before it was opened, in microseconds since 1970.
    package let modifiedMicroseconds: Int64

    /// nil if `path` is something else, such as a directory, a FIFO or a device.
    package static func open(_ path: String) throws(SystemError) -> RegularFile? {
        var status: stat = stat()
        // Opening a device can have effects, so it is looked at first.
        _ = try checkedByErrno(unsafe stat(path, &status), "open \(path)")
        guard status.st_mode & S_IFMT == S_IFREG else { return nil }
        let descriptor: FileDescriptor = try SmallFile.open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY)
        _ = try checkedByErrno(unsafe fstat(descriptor.number, &status), "open \(path)")
        guard status.st_mode & S_IFMT == S_IFREG else { return nil }
        return RegularFile(descriptor, path: path, status)
    }

    private init(_ descriptor: consuming FileDescriptor, path: String, _ status: stat) {
        self.descriptor = descriptor
        self.path = path
        size = Int(status.st_size)
        // Some file systems allow any time.
        let seconds = Int64(min(max(status.st_mtim.tv_sec, 0), 1 << 40))
        modifiedMicroseconds = seconds * 1_000_000 + Int64(status.st_mtim.tv_nsec / 1_000)
    }

    /// The bytes in `range`; fewer if the file ends before it does.
    package func read(_ range: Range<Int>) throws(SystemError) -> [UInt8] {
        let number: Int32 = descriptor.number
        var bytes: [UInt8] = []
        while bytes.count < range.count {
            let (offset, wanted): (Int, Int) = (
                range.lowerBound + bytes.count, range.count - bytes.count
            )
            var (count, code): (Int, Int32) = (0, 0)
            bytes.append(addingCapacity: wanted) { output in
                unsafe output.withUnsafeMutableBufferPointer { buffer, written in
                    count = unsafe pread(number, buffer.baseAddress, wanted, off_t(offset))
                    code = count < 0 ? errno : 0
                    written = max(count, 0)
                }
            }
            if code == EINTR { continue }
            guard code == 0 else { throw SystemError(call: "read \(path)", code: code) }
            if count == 0 { break }
        }
        return bytes
    }
}
