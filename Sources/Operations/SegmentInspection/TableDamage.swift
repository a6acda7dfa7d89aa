import SegmentLog

extension Damage {
    /// Damage of a compressed segment that no read shows; nil if there is none. Its range is empty,
    /// because it is outside the segment's own bytes.
    init?(ofTableOf file: String, on disk: some Disk) throws(DiskError) {
        guard let offset = try disk.tableDamage(of: file) else { return nil }
        self.init(
            0..<0,
            "the compressed file has a damaged chunk table or extra bytes, from byte \(offset)")
    }
}

extension FileReport {
    func addingTableDamage(on disk: some Disk) throws(DiskError) -> FileReport {
        guard let found = try Damage(ofTableOf: file, on: disk) else { return self }
        return FileReport(file, byteCount, contents, damage + [found])
    }
}
