package import Records

/// Reads entries back, verified against what the catalogue says of them. One per thread.
package struct LogReader<D: Disk> {
    private let disk: D

    package init(disk: D) { self.disk = disk }

    /// The entry at `place`. Throws when the bytes are damaged, or sound but another entry's.
    package func read(_ place: Place) throws(ReadFailure) -> Entry {
        let bytes: [UInt8]
        do {
            bytes = try disk.read(place.file, at: place.offset, count: place.byteCount)
        } catch { throw .disk(error) }
        return try place.entry(verifying: bytes)
    }
}

extension LogReader: Sendable where D: Sendable {}

extension Place {
    /// The entry in the bytes that were read from here. Throws when they are damaged, or another entry's.
    func entry(verifying bytes: [UInt8]) throws(ReadFailure) -> Entry {
        let entry: Entry
        do {
            entry = try Entry(verifying: bytes)
        } catch {
            throw .corrupt(file: file, offset: offset, defect: .entry(error))
        }
        guard entry.header == header else {
            throw .corrupt(
                file: file, offset: offset,
                defect: .mismatch(found: entry.header.position, expected: header.position))
        }
        return entry
    }
}
