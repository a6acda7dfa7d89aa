import Ledger
import PeerWire
package import Records

/// A set-aside store that the driver has found on this host.
package struct FoundStore: Equatable, Sendable {
    private let path: String
    private let isFromRepair: Bool
    /// When it was set aside; nil if its name has no valid time.
    private let time: Timestamp?

    package init(path: String, isFromRepair: Bool, time: Timestamp?) {
        self.path = path
        self.isFromRepair = isFromRepair
        self.time = time
    }

    /// A log that differed may also have missed erasures from before its repair.
    func status(newestErasure: Erased?) -> SetAsideStatus {
        let isAffected = newestErasure.map { isFromRepair || $0.erasedAt >= time ?? $0.erasedAt }
        return SetAsideStatus(
            path: path, isFromRepair: isFromRepair, mayHoldErased: isAffected ?? false)
    }
}
