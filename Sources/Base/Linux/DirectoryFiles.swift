internal import CLinux
internal import Glibc
package import SegmentLog

/// The files of one directory, written through O_DSYNC unless a `sync` follows. Not Sendable: one
/// instance per thread.
///
/// A write or sync that failed leaves it unknown what is on the disk: the caller ends the process
/// and never tries again (a second fsync may report success for pages that are lost).
package final class DirectoryFiles: StoredFiles {
    /// Descriptors kept open; at the limit the one longest unused is closed.
    package static let openFileLimit = 64
    /// Below this many free inodes, they limit the free space.
    package static let fewFiles: UInt64 = 256
    /// Bytes given back to the file system at a time. One mounted with `discard` may tell the disk of
    /// them at once, and a log's flush waits behind that: 0.8 ms a MiB where a flush takes 0.2.
    private static let cutByteCount = 512 * 1_024

    package let path: String
    package let blockBytes: Int = 4_096
    package var reservedBytes: UInt64 = 0
    /// Called when the disk has no room for a write or a new name, which is repeated if it returns true.
    /// Unlike a failed sync, that leaves nothing unknown: all of the bytes are written again.
    package var waitForRoom: (() -> Bool)?

    private let directory: FileDescriptor
    private let isReadOnly: Bool
    private var openFiles: [String: OpenFile] = [:]
    private var uses: UInt64 = 0

    /// Opens the directory, which must exist. Read-only, nothing more than permission to read is
    /// needed, and what would change a file traps.
    package init(path: String, isReadOnly: Bool = false) throws(SystemError) {
        self.path = path
        self.isReadOnly = isReadOnly
        directory = try SmallFile.open(path, O_RDONLY | O_DIRECTORY)
    }

    /// Names of the regular files, sorted.
    package func list() throws(DiskError) -> [String] {
        do throws(SystemError) {
            return try SmallFile.list(directory.number, path).filter(\.isRegular).map(\.name)
                .sorted()
        } catch {
            throw DiskError(operation: "list", file: path, code: error.code)
        }
    }

    package func byteCount(of name: String) throws(DiskError) -> Int? {
        try status(of: name)?.byteCount
    }

    package func status(of name: String) throws(DiskError) -> FileStatus? {
        var status = daybook_file_status()
        let code = unsafe daybook_file_status_at(directory.number, checkedName(name), &status)
        if -code == ENOENT { return nil }
        _ = try check(code, "stat", name)
        return FileStatus(number: status.inode, byteCount: Int(status.byte_count))
    }

    package func create(_ name: String, byteCount: Int) throws(DiskError) {
        precondition(byteCount >= 0, "a file of \(byteCount) bytes")
        // Zeros must not take the room in which a compaction frees more.
        let free = Int(clamping: try room().free)
        guard byteCount == 0 || byteCount < free / 3 else {
            throw DiskError(operation: "create", file: name, code: ENOSPC)
        }
        let file = try makeFile(name)
        do throws(DiskError) {
            try writeZeros(file, name, byteCount: byteCount)
            _ = try checkErrno(fsync(file.number), "create", name)
        } catch {
            // Not a file of the size asked for: it must not be found later.
            _ = unsafe unlinkat(directory.number, name, 0)
            throw error
        }
        try syncDirectory("create", name)
    }

    package func read(_ name: String, at offset: Int, count: Int) throws(DiskError) -> [UInt8] {
        precondition(offset >= 0 && count >= 0, "\(count) bytes at \(offset) of \(name)")
        while true {
            let file = try openFile(name, "read")
            let bytes = try read(file, name, at: offset, count: count)
            if try isAsItWas(file, name) { return bytes }
        }
    }

    private func read(
        _ file: OpenFile, _ name: String, at offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] {
        let number = file.descriptor.number
        var bytes: [UInt8] = []
        var code: Int32 = 0
        bytes.append(addingCapacity: count) { output in
            unsafe output.withUnsafeMutableBufferPointer { buffer, filled in
                while filled < count {
                    let rest = UnsafeMutableRawBufferPointer(buffer)
                    let result = unsafe pread(
                        number, rest.baseAddress.map { unsafe $0 + filled }, count - filled,
                        offset + filled)
                    if result < 0, errno == EINTR { continue }
                    if result < 0 { code = errno }
                    if result <= 0 { return }
                    filled += result
                }
            }
        }
        guard code == 0 else { throw DiskError(operation: "read", file: name, code: code) }
        return bytes
    }

    package func write(
        _ parts: [[UInt8]], to name: String, at offset: Int
    ) throws(DiskError) {
        let number = try openFile(name, "write", isSynced: true).descriptor.number
        _ = try write(parts, to: number, name, at: offset)
    }

    package func createUnsynced(_ name: String) throws(DiskError) { _ = try makeFile(name) }

    package func writeUnsynced(
        _ parts: [[UInt8]], to name: String, at offset: Int
    ) throws(DiskError) {
        let number = try openFile(name, "write", isSynced: false).descriptor.number
        let end = try write(parts, to: number, name, at: offset)
        _ = try check(daybook_write_back(number, Int64(offset), Int64(end)), "write", name)
    }

    package func reuseUnsynced(_ name: String, as newName: String) throws(DiskError) {
        try renameUnsynced(name, to: newName)
        var status = daybook_file_status()
        let code = unsafe daybook_file_status_at(directory.number, newName, &status)
        _ = try check(code, "reuse", newName)
        // Looked at behind the rename: nobody can make a link by the old name any more.
        guard status.link_count > 1 else { return }
        _ = try checkErrno(unsafe unlinkat(directory.number, newName, 0), "reuse", newName)
        try createUnsynced(newName)
    }

    package func cutUnsynced(_ name: String, byteCount: Int) throws(DiskError) {
        let number = try openFile(name, "cut").descriptor.number
        var size = try self.byteCount(of: name) ?? 0
        while size > byteCount {
            // Whole steps but for the first and the last, so that no other block is cut in two.
            size = max(byteCount, (size - 1) / Self.cutByteCount * Self.cutByteCount)
            _ = try checkErrno(ftruncate(number, size), "cut", name)
        }
    }

    package func sync(_ names: [String]) throws(DiskError) {
        guard let last = names.last else { return }
        for name in names {
            let number = try openFile(name, "sync").descriptor.number
            _ = try checkErrno(fdatasync(number), "sync", name)
        }
        try syncDirectory("sync", last)
    }

    package func dropCache(of name: String) throws(DiskError) {
        // This is advice, which a file system without a cache of its own may refuse.
        _ = posix_fadvise(try openFile(name, "read").descriptor.number, 0, 0, POSIX_FADV_DONTNEED)
    }

    /// Returns where the write ends.
    private func write(
        _ parts: [[UInt8]], to number: Int32, _ name: String, at offset: Int
    ) throws(DiskError) -> Int {
        precondition(offset >= 0, "a write at \(offset) of \(name)")
        try checkReserve(writing: parts, to: name)
        var first = 0
        var position = offset
        while first < parts.count {
            let group = parts[first..<min(first + GatheredWrite.partLimit, parts.count)]
            var code: Int32
            repeat {
                var pending = GatheredWrite(descriptor: number, offset: position)
                code = pending.write(group)
            } while -code == ENOSPC && waitForRoom?() == true
            _ = try check(code, "write", name)
            first += group.count
            position += group.reduce(0) { $0 + $1.count }
        }
        return position
    }

    package func resize(_ name: String, byteCount: Int) throws(DiskError) {
        precondition(byteCount >= 0, "a file of \(byteCount) bytes")
        let number = try openFile(name, "resize").descriptor.number
        _ = try checkErrno(ftruncate(number, byteCount), "resize", name)
        _ = try checkErrno(fsync(number), "resize", name)
    }

    package func rename(_ name: String, to newName: String) throws(DiskError) {
        try renameUnsynced(name, to: newName)
        try syncDirectory("rename", name)
    }

    private func renameUnsynced(_ name: String, to newName: String) throws(DiskError) {
        precondition(!isReadOnly, "rename \(name) in a directory that is only read")
        openFiles[name] = nil
        openFiles[newName] = nil
        var result: Int32
        repeat {
            result = unsafe renameat(
                directory.number, checkedName(name), directory.number, checkedName(newName))
            if result < 0 { result = -errno }
        } while -result == ENOSPC && waitForRoom?() == true
        _ = try check(result, "rename", name)
    }

    package func remove(_ names: [String]) throws(DiskError) {
        precondition(!isReadOnly, "remove \(names) from a directory that is only read")
        guard let last = names.last else { return }
        for name in names {
            openFiles[name] = nil
            _ = try checkErrno(
                unsafe unlinkat(directory.number, checkedName(name), 0), "remove", name)
        }
        try syncDirectory("remove", last)
    }

    /// When inodes run out, each of the last counts as 1 MiB, so that the disk is low before a file fails.
    package func room() throws(DiskError) -> (free: UInt64, total: UInt64) {
        let room = try fileSystemRoom()
        let byFiles = room.free_files < Self.fewFiles ? (max(room.free_files, 16) - 16) << 20 : .max
        return (min(room.free_bytes, byFiles), room.total_bytes)
    }

    /// How many more files the file system takes.
    package func freeFileCount() throws(DiskError) -> UInt64 { try fileSystemRoom().free_files }

    private func fileSystemRoom() throws(DiskError) -> daybook_room {
        var room = daybook_room()
        _ = try check(unsafe daybook_room(directory.number, &room), "free space", path)
        return room
    }

    /// Lets go of all open descriptors.
    package func closeFiles() { openFiles.removeAll() }

    // MARK: Descriptors

    private func makeFile(_ name: String) throws(DiskError) -> FileDescriptor {
        precondition(!isReadOnly, "create \(name) in a directory that is only read")
        let flags = O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC
        var number: Int32
        repeat {
            number = unsafe openat(directory.number, checkedName(name), flags, 0o600 as mode_t)
            if number < 0 { number = -errno }
        } while -number == ENOSPC && waitForRoom?() == true
        return FileDescriptor(adopting: try check(number, "create", name))
    }

    /// The open file behind `name`, opened again when another thread replaced or removed it.
    /// `isSynced`: whether writes through it have to be durable on return, or must not wait for
    /// that; nil where it is not written.
    private func openFile(
        _ name: String, _ operation: String, isSynced: Bool? = nil
    ) throws(DiskError) -> OpenFile {
        uses += 1
        var status = daybook_file_status()
        let code = unsafe daybook_file_status_at(directory.number, checkedName(name), &status)
        if code < 0 { openFiles[name] = nil }
        _ = try check(code, operation, name)
        if let file = openFiles[name], file.device == status.device, file.inode == status.inode,
            isSynced == nil || isSynced == file.isSynced
        {
            file.lastUse = uses
            return file
        }
        precondition(
            !isReadOnly || operation == "read",
            "\(operation) of \(name) in a directory that is only read")
        let isSynced = isSynced ?? true
        let access = isReadOnly ? O_RDONLY : isSynced ? O_RDWR | O_DSYNC : O_RDWR
        let number = unsafe openat(directory.number, name, access | O_CLOEXEC)
        let descriptor = FileDescriptor(adopting: try checkErrno(number, operation, name))
        _ = try check(
            unsafe daybook_file_status_of(descriptor.number, &status), operation, name)
        let file = OpenFile(descriptor, status, isSynced: isSynced, lastUse: uses)
        openFiles[name] = file
        closeLongestUnused()
        return file
    }

    /// Whether the file has the name still, or none at all. Under another one it may have been written
    /// over while it was read.
    private func isAsItWas(_ file: OpenFile, _ name: String) throws(DiskError) -> Bool {
        var status = daybook_file_status()
        let code = unsafe daybook_file_status_at(directory.number, name, &status)
        if code == 0, file.device == status.device, file.inode == status.inode { return true }
        _ = try check(
            unsafe daybook_file_status_of(file.descriptor.number, &status), "read", name)
        return status.link_count == 0
    }

    private func closeLongestUnused() {
        guard openFiles.count > Self.openFileLimit else { return }
        let oldest = openFiles.min { $0.value.lastUse < $1.value.lastUse }
        if let oldest { openFiles[oldest.key] = nil }
    }

    /// Names stay in this directory: a slash, or one of the dots, is our bug.
    private func checkedName(_ name: String) -> String {
        let bytes = name.utf8Span.span
        var hasSeparator = false
        for offset in bytes.indices where bytes[offset] == 47 || bytes[offset] == 0 {
            hasSeparator = true
        }
        precondition(
            !name.isEmpty && name != "." && name != ".." && !hasSeparator,
            "the file name \"\(name)\"")
        return name
    }

    private func writeZeros(
        _ file: borrowing FileDescriptor, _ name: String, byteCount: Int
    ) throws(DiskError) {
        let piece = [UInt8](repeating: 0, count: min(byteCount, 1_048_576))
        var offset = 0
        while offset < byteCount {
            let rest = byteCount - offset
            let part = rest >= piece.count ? piece : Array(piece[..<rest])
            var pending = GatheredWrite(descriptor: file.number, offset: offset)
            _ = try check(pending.write([part]), "create", name)
            offset += part.count
        }
    }

    private func syncDirectory(_ operation: String, _ name: String) throws(DiskError) {
        _ = try checkErrno(DirectorySync.sync(directory.number), operation, name)
    }

    private func check<Number: SignedInteger & FixedWidthInteger>(
        _ result: Number, _ operation: String, _ file: String
    ) throws(DiskError) -> Number {
        guard result < 0 else { return result }
        let code = Int32(truncatingIfNeeded: -result)
        throw DiskError(operation: operation, file: file, code: code)
    }

    private func checkErrno(
        _ result: Int32, _ operation: String, _ file: String
    ) throws(DiskError) -> Int32 {
        guard result < 0 else { return result }
        throw DiskError(operation: operation, file: file, code: errno)
    }
}

/// A descriptor in the cache, and which file it is.
private final class OpenFile {
    let descriptor: FileDescriptor
    let device: UInt64
    let inode: UInt64
    /// Writes through it are durable on return.
    let isSynced: Bool
    var lastUse: UInt64

    init(
        _ descriptor: consuming FileDescriptor, _ status: daybook_file_status, isSynced: Bool,
        lastUse: UInt64
    ) {
        self.descriptor = descriptor
        self.isSynced = isSynced
        device = status.device
        inode = status.inode
        self.lastUse = lastUse
    }
}

/// One pwritev of several arrays, whose addresses are collected by nesting, one level an array.
@safe private struct GatheredWrite {
    /// Arrays in one call: the nesting must fit the stack, in a debug build too.
    static let partLimit = 256

    let descriptor: Int32
    let offset: Int
    private var parts: [iovec] = unsafe []

    init(descriptor: Int32, offset: Int) {
        self.descriptor = descriptor
        self.offset = offset
    }

    /// Writes all of `arrays`; 0, or the negated errno.
    mutating func write(_ arrays: ArraySlice<[UInt8]>) -> Int32 {
        guard let array = arrays.first else {
            return unsafe daybook_write_at(descriptor, &parts, Int32(parts.count), Int64(offset))
        }
        return unsafe array.withUnsafeBytes { buffer in
            if unsafe !buffer.isEmpty {
                unsafe parts.append(
                    iovec(
                        iov_base: UnsafeMutableRawPointer(mutating: buffer.baseAddress),
                        iov_len: buffer.count))
            }
            return write(arrays.dropFirst())
        }
    }
}
