package import Bytes
package import Records
package import Transparency

/// The health report that nodes exchange once a second.
package struct NodeHealth: Equatable, Sendable {
    package let disk: DiskSpace
    /// The sender's wall clock. Protocol 10 sends only `disk` in a report made before the handshake.
    package let clock: Timestamp?
    /// How far the sender's tree over all events is; nil from who has none.
    package let tree: TreeRoot?
    /// The greatest tree that the sender knows a majority of the voters to have.
    package let agreed: TreeRoot?
    /// These two are sent only with `agreed`.
    package var archive: ArchiveSummary?
    /// An integrity report that the sender wants its leader to record.
    package var report: IntegrityReport?
    /// The id of the sender's newest signing key. Sent only with a tree.
    package var keyID: UInt32?

    package init(
        disk: DiskSpace, clock: Timestamp, tree: TreeRoot? = nil, agreed: TreeRoot? = nil
    ) {
        self.agreed = agreed
        self.disk = disk
        self.clock = clock
        self.tree = tree
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        disk = try DiskSpace(&cursor, bytes)
        guard cursor.remaining > 0 else {
            (clock, tree, agreed) = (nil, nil, nil)
            return
        }
        let clock = Timestamp(microseconds: try cursor.integer(bytes))
        // Reject values that could overflow later arithmetic.
        guard clock.microseconds.magnitude < 1 << 62 else {
            throw ByteDefect(offset: cursor.offset - 8)
        }
        self.clock = clock
        tree = cursor.remaining > 0 ? try TreeRoot(&cursor, bytes) : nil
        agreed = cursor.remaining >= TreeRoot.encodedSize ? try TreeRoot(&cursor, bytes) : nil
        if agreed != nil, cursor.remaining > MemoryLayout<UInt32>.size {
            if try cursor.flag(bytes) { archive = try ArchiveSummary(&cursor, bytes) }
            if try cursor.flag(bytes) { report = try IntegrityReport(&cursor, bytes) }
        }
        if cursor.remaining > 0 { keyID = try cursor.integer(bytes, as: UInt32.self) }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        disk.append(to: &payload)
        guard let clock else { return }
        payload.append(littleEndian: clock.microseconds)
        guard let tree else { return }
        tree.append(to: &payload)
        agreed?.append(to: &payload)
        if agreed != nil, archive != nil || report != nil {
            payload.append(archive == nil ? 0 : 1)
            archive?.append(to: &payload)
            payload.append(report == nil ? 0 : 1)
            report?.append(to: &payload)
        }
        if let keyID { payload.append(littleEndian: keyID) }
    }
}
