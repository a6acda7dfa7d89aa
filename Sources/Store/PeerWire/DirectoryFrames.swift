package import Bytes
package import Ledger
package import Records

/// A directory on its way to a gateway: the frame of its end, behind as many of its beginning as it
/// needs.
package enum DirectoryFrames {
    package static func append(
        _ directory: [UInt8], to output: inout [UInt8], partBytes: Int = Frame.payloadBytes
    ) {
        var start = 0
        while directory.count - start > partBytes {
            Frame.append(.directoryPart, to: &output) {
                $0.append(contentsOf: directory[start..<(start + partBytes)])
            }
            start += partBytes
        }
        Frame.append(.directory, to: &output) { $0.append(contentsOf: directory[start...]) }
    }
}

/// A change of the directory on its way to those who follow it: the version after it (8), the time of
/// its entry (8), the change.
extension AppliedChange {
    /// The prefix for `savesRememberMe`. No change begins with this byte.
    private static let rememberMeMark: UInt8 = 128

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        let version: UInt64 = try cursor.integer(bytes)
        let time = Timestamp(microseconds: try cursor.integer(bytes))
        let savesRememberMe = cursor.remaining > 0 && bytes[cursor.offset] == Self.rememberMeMark
        if savesRememberMe { _ = try cursor.take(1) }
        let endsLostAccess = LostAccessMark.read(&cursor, bytes)
        let change = try DirectoryCommand.Change(&cursor, bytes)
        try cursor.finish()
        switch change {
        case .createToken, .revokeToken, .directory:
            self.init(
                version: version, time: time, change: change, endsLostAccess: endsLostAccess,
                savesRememberMe: savesRememberMe)
        case .compact, .addHold, .removeHold, .erase, .eraseRecords, .eraseBatch, .look,
            .setRetention, .addCaseHold, .removeCaseHold, .stopCompaction:
            throw ByteDefect(offset: payload.lowerBound)
        }
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: version)
        payload.append(littleEndian: time.microseconds)
        if savesRememberMe { payload.append(Self.rememberMeMark) }
        if endsLostAccess { payload.append(LostAccessMark.byte) }
        change.append(to: &payload)
    }
}

/// Uses of sessions that a gateway wants recorded. Nothing answers it but the directory.
package enum SubscriptionUsesFrame {
    package static func uses(
        _ payload: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [SubscriptionUse] {
        var cursor = ByteCursor(payload)
        let uses = try SubscriptionUses.read(&cursor, bytes)
        try cursor.finish()
        return uses
    }
}

/// The frame in which a gateway reports session activity.
package enum SessionUsesFrame {
    package static func uses(
        _ payload: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [SessionUse] {
        var cursor = ByteCursor(payload)
        let uses = try SessionUses.read(&cursor, bytes)
        try cursor.finish()
        return uses
    }
}
