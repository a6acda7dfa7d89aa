import ClusterClient
package import Delivery
import Gateway
import HTTPWire
import Ledger
import Linux
import PeerWire
import Records
package import Transparency

/// Somebody outside who signs that this log only grows (C2SP tlog-witness).
package struct Witness: Sendable {
    package let key: LogKey
    package let address: ServiceAddress
    let outbound: OutboundSettings

    package init(key: LogKey, address: ServiceAddress, outbound: OutboundSettings) {
        self.key = key
        self.address = address
        self.outbound = outbound
    }
}

/// Sends checkpoints to witnesses, each request on a thread. `WitnessTracker` decides when.
final class WitnessPost: BackgroundWork {
    typealias Outcome = WitnessTracker.Outcome

    private static let timeouts: CurlTimeouts = .init(
        sendNanoseconds: 8_000_000_000, responseNanoseconds: 15_000_000_000)
    /// Bytes that are read of a witness's response.
    private static let answerBytes = 16 * 1_024

    private var trackers: [WitnessTracker]
    private let witnesses: [Witness]
    private let version: String
    /// Called on a thread.
    private let report: @Sendable (Int, Outcome) -> Void

    init(
        _ witnesses: [Witness], version: String,
        report: @escaping @Sendable (Int, Outcome) -> Void
    ) {
        self.witnesses = witnesses
        trackers = witnesses.map { WitnessTracker(name: $0.key.name) }
        self.version = version
        self.report = report
    }

    var owner: ExchangeID.Owner? { .witness }
    var statuses: [WitnessStatus] { trackers.map(\.status) }

    /// Sends a consistency proof and its checkpoint to the witness. `report` gets the outcome.
    func send(_ proof: [UInt8], to place: Int) {
        let (witness, old) = (witnesses[place], trackers[place].oldSize)
        let (version, report) = (version, report)
        do throws(SystemError) {
            let thread = try Thread.start(name: "witness") {
                do {
                    report(place, try WitnessPost.ask(witness, old, proof, version))
                } catch {
                    report(place, .failed("\(error)"))
                }
            }
            _ = consume thread
        } catch { report(place, .failed("no thread for the request: \(error)")) }
    }

    // MARK: On a thread

    private static func ask(
        _ witness: Witness, _ old: UInt64, _ proof: [UInt8], _ version: String
    ) throws -> Outcome {
        guard let checkpoint = NoteBody(endOf: proof) else {
            return .failed("a node sent a proof without a checkpoint")
        }
        let body: [UInt8] = Array("old \(old)\n".utf8) + proof
        let address = witness.address
        let path =
            address.target.hasSuffix("/") ? String(address.target.dropLast()) : address.target
        let request = CurlPost(
            target: "\(path)/add-checkpoint",
            headers: ["Connection: close", "User-Agent: daybook/\(version)"], body: body,
            responseLimit: answerBytes)
        let response: OutboundClient.Response = try OutboundClient(witness.outbound).post(
            request, to: address, timeouts: timeouts)
        let text = String(decoding: response.body, as: UTF8.self)
        let lines: [String] = text.split(separator: "\n").map(String.init)
        let isSize: Bool =
            response.head.value("content-type")?.hasPrefix("text/x.tlog.size") ?? false
        let size: UInt64? = isSize ? lines.first.flatMap { UInt64($0) } : nil
        switch response.head.status {
        case 200:
            let line: String? = lines.first {
                Cosignature.isGood($0, of: checkpoint.text + "\n\n", by: witness.key)
            }
            return line.map { .signed($0, checkpoint) }
                ?? .failed("its response has no valid signature of \(witness.key.name)")
        case 409:
            if let size, size != old { return .hasSize(size) }
            // Version 1.0 of the specification reports another root of the same size so.
            if old == checkpoint.size { return .inconsistent }
        case 422: return .inconsistent
        default: break
        }
        let excerpt: [UInt8] = response.body.prefix { $0 != 0x0A }.prefix(200).map {
            (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?")
        }
        return .failed("HTTP \(response.head.status): \(String(decoding: excerpt, as: UTF8.self))")
    }

    /// Begins the requests to witnesses that are due, and reports conflicts and anchors to the log.
    func sweep(_ loop: GatewayServer, now: Instant) {
        guard !trackers.isEmpty, let leader = loop.leaderStatus else { return }
        for place in trackers.indices {
            if trackers[place].begin(logSize: leader.checkpointSize, now: now) {
                loop.cluster.fetch(
                    .tree(.consistency(from: trackers[place].oldSize)), from: nil,
                    exchange: ExchangeID(UInt64(place), of: .witness), now: now)
            }
            let status: WitnessStatus = trackers[place].status
            if let size = trackers[place].beginAnchor() {
                let holder: UInt64 = TreeAnchors.holder(ofWitness: status.name)
                loop.cluster.fetch(
                    .tree(.anchor(holder: holder, size: size)), from: nil,
                    exchange: ExchangeID(UInt64(place), of: .witness), now: now)
            }
            guard let size = status.conflictSize else { continue }
            let report: MailReport = .witnessConflict(
                witness: status.name.cut(toBytes: MailReport.reasonBytes), size: size)
            if loop.core.state.directory?.isNews(report, at: GatewayServer.wall) ?? false {
                loop.cluster.report([report])
            }
        }
    }

    /// The cluster has responded to the request for a witness's proof or anchor.
    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {
        guard case .fetched(let exchange, let item, let proof) = result else { return }
        let place = Int(exchange.value)
        if case .tree(.anchor(_, let size)) = item {
            return trackers[place].endAnchor(size: proof == nil ? nil : size)
        }
        if proof?.isExpired ?? false {
            return update(witness: place, loop) { $0.noteExpired(now: now) }
        }
        if let proof, proof.outcome == .found { return send(proof.bytes, to: place) }
        let size: UInt64? = loop.leaderStatus?.checkpointSize
        update(witness: place, loop) {
            $0.noteNoProof(isAbsent: proof?.outcome == .absent, logSize: size, now: now)
        }
    }

    /// A witness has responded.
    func take(_ outcome: Outcome, of place: Int, _ loop: GatewayServer, now: Instant) {
        if case .signed(let line, let body) = outcome {
            loop.loops.cosignatures.withLock { $0.add(line, ofWitness: place, to: body) }
        }
        update(witness: place, loop) { $0.take(outcome, now: now) }
        sweep(loop, now: now)
    }

    /// Changes a tracker, shares its status with the other loops, and logs what is new.
    private func update(
        witness place: Int, _ loop: GatewayServer, _ change: (inout WitnessTracker) -> Void
    ) {
        let before: WitnessStatus = trackers[place].status
        change(&trackers[place])
        let status: WitnessStatus = trackers[place].status
        loop.loops.cosignatures.withLock { $0.witnesses[place] = status }
        guard status.error != before.error else { return }
        guard let error = status.error else {
            return loop.log.write(.info, "a witness signs again", [("witness", status.name)])
        }
        if status.conflictSize != before.conflictSize {
            loop.log.write(
                .error, "the log conflicts with a witness",
                [("witness", status.name), ("why", error)])
        } else {
            loop.log.write(
                .warning, "a witness did not sign", [("witness", status.name), ("why", error)])
        }
    }
}
