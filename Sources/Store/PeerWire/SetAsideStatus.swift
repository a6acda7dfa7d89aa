import Bytes
import Records

/// A store that was set aside on a node's host, and that erasures do not reach.
package struct SetAsideStatus: Equatable, Sendable {
    /// Stores in one status. Further ones are reported when these are removed.
    package static let limit: Int = 32

    package let path: String
    /// The node gave it up for the majority's log. Otherwise `restore --replace` moved it.
    package let isFromRepair: Bool
    /// It may contain events that the cluster has erased.
    package let mayHoldErased: Bool

    package init(path: String, isFromRepair: Bool, mayHoldErased: Bool) {
        self.path = path
        self.isFromRepair = isFromRepair
        self.mayHoldErased = mayHoldErased
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        path = try cursor.text(bytes)
        isFromRepair = try cursor.flag(bytes)
        mayHoldErased = try cursor.flag(bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(counted: path)
        payload.append(isFromRepair ? 1 : 0)
        payload.append(mayHoldErased ? 1 : 0)
    }
}
