package import Bytes

/// What the kernel, or a simulated disk, answered instead of doing what it was asked.
///
/// After one of these from a write nothing about the file is known: the process ends
/// (a failed sync is never retried).
package struct DiskError: Error, Equatable, Sendable {
    package let operation: String
    package let file: String
    /// The errno; ENOSPC is 28, EIO is 5.
    package let code: Int32

    package init(operation: String, file: String, code: Int32) {
        self.operation = operation
        self.file = file
        self.code = code
    }
}

/// The seam to one directory of files. Names are plain file names inside it.
///
/// Reference-like: methods do not mutate the value. One instance belongs to one thread.
package protocol Disk {
    /// The names of all files, sorted.
    func list() throws(DiskError) -> [String]

    /// Bytes of the file; nil when there is none of this name.
    func byteCount(of name: String) throws(DiskError) -> Int?

    /// Bytes that the file takes on the disk: fewer than `byteCount` if it is a compressed segment.
    func storedByteCount(of name: String) throws(DiskError) -> Int?

    /// Where a compressed segment's file is damaged outside its chunks, which no read may show.
    /// nil if it is not, and for other files.
    func tableDamage(of name: String) throws(DiskError) -> Int?

    /// The zstd frame of a segment's chunk; nil unless it is stored compressed and has its checksum.
    func storedFrame(_ number: Int, of name: String) throws(DiskError) -> [UInt8]?

    /// Makes a file of zeros that are really written. Contents and directory entry are durable on
    /// return. Fails with EEXIST when the name is taken.
    func create(_ name: String, byteCount: Int) throws(DiskError)

    /// The bytes at `offset`; fewer than `count` only at the end of the file. `CompressedDisk`
    /// returns filler for `BadBlocks`, so the caller must verify the bytes.
    func read(_ name: String, at offset: Int, count: Int) throws(DiskError) -> [UInt8]

    /// Reads like `read`, but a bad block is an error: for bytes that are written back unverified.
    func readIntact(_ name: String, at offset: Int, count: Int) throws(DiskError) -> [UInt8]

    /// A range of a segment, without decompressing it; nil if it cannot be read that way now.
    func readStored(_ name: String, in range: Range<Int>) throws(DiskError) -> StoredBytes?

    /// The digest of a segment's synced file, compressed or not and under any name, as the medium
    /// returns it and not the page cache. nil if it is damaged.
    func readBack(_ name: String) throws(DiskError) -> Digest?

    /// One gathered write, durable on return; grows the file when it reaches beyond its end.
    func write(_ parts: [[UInt8]], to name: String, at offset: Int) throws(DiskError)

    /// Writes like `write`, but a bad block is an error: for appends, whose first block holds earlier entries.
    func writeOnce(_ parts: [[UInt8]], to name: String, at offset: Int) throws(DiskError)

    /// Cuts the file, or grows it with zeros. Durable on return.
    func resize(_ name: String, byteCount: Int) throws(DiskError)

    /// Renames, replacing what had the new name. The directory is synced on return.
    func rename(_ name: String, to newName: String) throws(DiskError)

    /// Makes an empty file, whose name is durable after `sync`. Fails with EEXIST when the name is
    /// taken.
    func createUnsynced(_ name: String) throws(DiskError)

    /// One gathered write, durable after `sync` and on its way to the disk at once: for files that
    /// nothing names yet.
    func writeUnsynced(_ parts: [[UInt8]], to name: String, at offset: Int) throws(DiskError)

    /// Makes a file that is there to be written over: it has the bytes of `name`, which is gone, or
    /// none where others keep those by a link. Replaces what had the new name. Durable after `sync`.
    func reuseUnsynced(_ name: String, as newName: String) throws(DiskError)

    /// Cuts a longer file, maybe in steps; durable after `sync`: for files that nothing names yet.
    func cutUnsynced(_ name: String, byteCount: Int) throws(DiskError)

    /// Makes the files durable, with their names.
    func sync(_ names: [String]) throws(DiskError)

    /// Unlinks the files, one after the other. The directory is synced on return, once: a crash may
    /// leave the later ones.
    func remove(_ names: [String]) throws(DiskError)
}

extension Disk {
    package func storedByteCount(of name: String) throws(DiskError) -> Int? {
        try byteCount(of: name)
    }

    package func tableDamage(of name: String) throws(DiskError) -> Int? { nil }

    package func storedFrame(_ number: Int, of name: String) throws(DiskError) -> [UInt8]? { nil }

    package func readStored(_ name: String, in range: Range<Int>) throws(DiskError) -> StoredBytes?
    {
        StoredBytes(
            start: range.lowerBound, bytes: try read(name, at: range.lowerBound, count: range.count)
        )
    }

    package func readIntact(
        _ name: String, at offset: Int, count: Int
    ) throws(DiskError) -> [UInt8] { try read(name, at: offset, count: count) }

    package func writeOnce(_ parts: [[UInt8]], to name: String, at offset: Int) throws(DiskError) {
        try write(parts, to: name, at: offset)
    }

    /// Unlinks the file. The directory is synced on return.
    package func remove(_ name: String) throws(DiskError) { try remove([name]) }

    /// Writes the first bytes of the file again as they are read, which may be from the page cache only.
    /// Durable on return.
    func rewrite(_ name: String, byteCount: Int) throws(DiskError) {
        let chunk = 4 * 1_024 * 1_024
        var offset = 0
        while offset < byteCount {
            let bytes = try readIntact(name, at: offset, count: min(chunk, byteCount - offset))
            guard !bytes.isEmpty else {
                throw DiskError(operation: "rewrite", file: name, code: DiskError.noData)
            }
            try write([bytes], to: name, at: offset)
            offset += bytes.count
        }
    }

    /// Makes an empty file in place of what a crash left of an earlier attempt. Durable after `sync`.
    package func createAnew(_ name: String) throws(DiskError) {
        if try byteCount(of: name) != nil { try remove(name) }
        try createUnsynced(name)
    }
}
