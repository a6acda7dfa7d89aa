import PeerWire
import Records

/// A reader that responds once, when it has read enough. Damage, silent nodes and older nodes are handled
/// here for all of them.
package protocol BufferedReader: GatewayReader {
    /// Whether `advance` also gets the slices that are gaps (`Slice.isGap`).
    var skipsDamage: Bool { get }
    /// Gets `start`, `fetched`, `computed`, `receipt`, and each `slice` that could be read.
    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction]
}

extension BufferedReader {
    package var skipsDamage: Bool { false }
    var askFirstQuestion: [ExchangeAction] { firstQuestion.map { [.ask(.linearizable, $0)] } ?? [] }

    package mutating func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState,
        into actions: inout [ExchangeAction]
    ) {
        do throws(Refusal) {
            actions += try advance(try usable(input, context), context, state)
        } catch {
            actions.append(.respond(state.refuse(error, on: surface, requestID: context.requestID)))
        }
    }

    private func usable(_ input: ReadInput, _ context: ReaderContext) throws(Refusal)
        -> ReadInput
    {
        switch input {
        case .slice(let slice), .sliceWhileDrained(let slice):
            guard slice.head.outcome == .found || slice.isGap && skipsDamage else {
                throw Refusal(damage: slice.rows)
            }
            return .slice(slice)
        case .sliceFailed: throw Refusal(.notReady)
        case .sliceRefused(let refusal): throw refusal
        case .sliceUnsupported: throw .olderNode(context)
        default: return input
        }
    }
}

extension Refusal {
    /// The node that is to answer runs the previous release, and does not know the query.
    static func olderNode(_ context: ReaderContext) -> Refusal {
        let node =
            context.leaderEnd == nil
            ? "No node leads, and the one with the newest events" : "The node that leads"
        return Refusal(
            .notReady,
            "\(node) runs an older release, which does not know this query, filter or format: "
                + "upgrade it.",
            reason: .olderRelease)
    }
}
