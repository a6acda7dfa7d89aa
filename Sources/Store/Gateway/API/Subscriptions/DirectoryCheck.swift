import PeerWire
import Records

/// Brings this gateway's directory up to date, and has the request planned again.
///
/// The leader sends the changes of the directory before it answers a linearizable read. So after any
/// such read, the directory has every change that was confirmed when the request arrived.
struct DirectoryCheck: BufferedReader {
    /// The actions that follow such a read.
    static var planAgain: [ExchangeAction] {
        var memo = RequestMemo()
        memo.isDirectoryCurrent = true
        return [.remember(memo), .planAgain]
    }

    var firstQuestion: Query.Subject? { PositionCheck.emptyRead }

    func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) -> [ExchangeAction] {
        if case .slice = input { Self.planAgain } else { askFirstQuestion }
    }
}
