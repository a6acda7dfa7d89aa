import JSON
import Records

/// The body parameters that name a node and its address.
enum NodeParameters {
    static let node: RouteParameter = .required(.node, .integer)
    static let address: RouteParameter = .required(.address, .text(255))

    static func node(in set: ParameterSet, _ bytes: Span<UInt8>) throws(Refusal) -> NodeID {
        let detail: String = "the number of a node, from 1"
        switch set[.node] {
        case .absent: throw Refusal.judging([ParameterFault("node", .missing, detail)])
        case .text: break
        case .value(let value):
            if let number = set.document.integer(value, from: bytes),
                let id = UInt32(exactly: number), id > 0
            {
                return NodeID(id)
            }
        }
        throw Refusal.judging([ParameterFault("node", .wrongType, detail)])
    }

    /// Validates only the syntax, `HOST:PORT`.
    static func address(in set: ParameterSet) throws(Refusal) -> String {
        let detail: String = "HOST:PORT, where the other members and the gateways reach the node"
        switch set[.address] {
        case .absent: throw Refusal.judging([ParameterFault("address", .missing, detail)])
        case .value: break
        case .text(let range):
            guard range.count <= Limits.shortStringBytes else {
                throw Refusal.judging([
                    ParameterFault("address", .tooLong, "\(Limits.shortStringBytes) bytes at most")
                ])
            }
            let text = String(decoding: set.text[range], as: UTF8.self)
            let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
            guard let port = parts.last.flatMap({ UInt16($0) }), port > 0, parts.count >= 2,
                !parts[0].isEmpty,
                text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: ",") })
            else { break }
            return text
        }
        throw Refusal.judging([ParameterFault("address", .wrongType, detail)])
    }
}
