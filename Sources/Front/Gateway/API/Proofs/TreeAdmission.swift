import Bytes
import HTTPWire
import PeerWire
import Records

// The tree over all events, as C2SP tlog-tiles serves it.

extension Route {
    /// Whether it is about the tree over all events.
    var isOfTree: Bool {
        switch action {
        case .checkpoint, .logKey, .inclusionProof, .tile: true
        default: false
        }
    }
}

extension GatewayCore {
    /// What a request about the tree asks the cluster for.
    func admitTree(
        _ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>, requestID: String
    ) throws(Refusal) -> Admission {
        let item: TreeItem
        switch route.action {
        case .checkpoint: item = .checkpoint
        case .logKey: item = .key
        case .inclusionProof:
            let query = try NativeQuery(head.query, bytes, of: route)
            var faults: [ParameterFault] = []
            let sequence = sequence(query, "sequence", &faults)
            if sequence == nil, faults.isEmpty {
                faults.append(ParameterFault("sequence", .missing, "that of an event"))
            }
            guard faults.isEmpty, let sequence else { throw Refusal.judging(faults) }
            item = .inclusion(sequence)
        case .tile:
            let start = head.path.lowerBound + route.path.utf8CodeUnitCount
            let path = String(decoding: bytes.copy(start..<head.path.upperBound), as: UTF8.self)
            guard let tile = TreeItem(path: path) else {
                return .answer(notFound(false, requestID))
            }
            item = tile
        default: preconditionFailure("\(route.label) is not about the tree")
        }
        return .fetch(.tree(item), nil)
    }

    /// The answer to who asked for `item`; nil: no node answered.
    func answer(_ fetched: Fetched?, to item: TreeItem, requestID: String) -> Answer {
        switch fetched?.outcome {
        case .found: Answer(item, fetched?.bytes ?? [])
        case .absent:
            problem(
                404, "not-in-tree",
                "No checkpoint reaches so far yet, or the nodes cannot sign one: they have no key "
                    + "(see `daybook tlog create-key`), or their OpenSSL has no Ed25519 (see their "
                    + "logs).", requestID)
        case .damaged, nil:
            refuse(
                Refusal(
                    .notReady,
                    "No leader has confirmed the newest checkpoint, or no node that has the tree "
                        + "and the key responds. Try again."), on: .native, requestID: requestID)
        }
    }
}

extension Answer {
    fileprivate init(_ item: TreeItem, _ body: [UInt8]) {
        let (type, age): (StaticString, String) =
            switch item {
            case .tile, .leafEntries: ("application/octet-stream", "max-age=31536000, immutable")
            case .checkpointSize, .checkpoint, .key, .inclusion, .moment, .run, .inclusionPath,
                .consistency:
                ("text/plain; charset=utf-8", "max-age=5")
            }
        self.init(
            status: 200, contentType: type, body: body, headers: [("Cache-Control", age)],
            isPackable: true)
    }
}

extension TreeItem {
    /// Reads `LEVEL/NUMBER` or `entries/NUMBER`, where `.p/WIDTH` may follow; the number in groups of three
    /// digits, all but the last behind an `x`. nil for everything else.
    init?(path: String) {
        var parts = path.split(separator: "/", omittingEmptySubsequences: false)[...]
        guard let level = parts.popFirst() else { return nil }
        var width: UInt32 = 256
        if parts.count > 1, parts[parts.endIndex - 2].hasSuffix(".p") {
            guard let last = parts.popLast(), let number = UInt32(last), "\(number)" == last,
                (1..<256).contains(number), let name = parts.popLast()
            else { return nil }
            width = number
            parts.append(name.dropLast(2))
        }
        guard let number = Self.number(parts) else { return nil }
        if level == "entries" {
            self = .leafEntries(number: number, width: width)
        } else if let known = UInt32(level), "\(known)" == level, known < 64 {
            self = .tile(level: known, number: number, width: width)
        } else {
            return nil
        }
    }

    private static func number(_ groups: ArraySlice<Substring>) -> UInt64? {
        guard (1...5).contains(groups.count), groups.count == 1 || groups.first != "x000" else {
            return nil
        }
        var number: UInt64 = 0
        for (place, group) in groups.enumerated() {
            let isLast = place == groups.count - 1
            let digits = isLast ? group : group.dropFirst()
            guard isLast || group.first == "x", digits.utf8.count == 3,
                digits.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let value = UInt64(digits)
            else { return nil }
            number = number * 1_000 + value
        }
        return number
    }
}
