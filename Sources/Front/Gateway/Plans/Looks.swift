import Bytes
import JSON
import Ledger
import PeerWire
package import Records

// Who looked at events, and what they asked for: administrative events that are in the log before the answer begins.

extension GatewayCore {
    /// Puts on record that the credential's holder looks at events, and goes on then. `uniqueID`: of the one event
    /// that is asked for; the record has its mark, which says nothing once the event is erased.
    func look(
        _ action: String, at uniqueID: [UInt8], _ details: [UInt8], _ credential: Credential,
        _ request: Identifier, on surface: Route.Surface = .native, then admission: Admission
    ) -> CommandAdmission {
        CommandAdmission(
            command: DirectoryCommand(
                request: request, author: credential.id, change: .look(at: uniqueID)),
            record: administration(action, "", details, credential), surface: surface,
            then: admission)
    }

    /// The same for a search, a read, a replay or a backup, where the cluster wants them on record.
    func recorded(
        _ admission: Admission, _ route: Route, _ credential: Credential,
        _ entropy: () -> [UInt8], details: () -> [UInt8]?
    ) -> Admission {
        guard recordsReads else { return admission }
        var uniqueID: [UInt8] = []
        var fixedDetails: [UInt8]?
        switch admission {
        case .read(let read): uniqueID = read.uniqueID
        case .index(let search): uniqueID = search.filter.uniqueID ?? []
        case .replay(let replay):
            // Its making is on record.
            if case .subscription = replay.access.use { return admission }
            uniqueID = replay.slice.filter.uniqueID ?? []
            if replay.form.isErasureListing { fixedDetails = ErasureListing.details }
        case .searchQuotes:
            let request: Identifier = Entropy(entropy()).request
            return .command(
                look(
                    "administration/replay", at: [], ErasureListing.details, credential, request,
                    then: admission))
        case .cluster(.seal, _): break
        case .fetch(.chunk, _), .fetch(.stateTable, _):
            if recordedBackups.covers(credential.id, now: moment.now) { return admission }
        default: return admission
        }
        guard uniqueID.count <= Limits.shortStringBytes, let permission = route.permission else {
            return admission
        }
        return .command(
            look(
                "\(permission.resource)/\(permission.action)", at: uniqueID,
                fixedDetails ?? details() ?? Array("{}".utf8), credential,
                Entropy(entropy()).request, on: route.surface, then: admission))
    }

    /// The command is in the log, and what follows it is carried out next.
    package mutating func noteRecorded(_ command: CommandAdmission, now: Instant) {
        recordedBackups.add(command, now: now)
    }

    /// What a search or read asked for, as a JSON object without its token and unique_id.
    func parameters(of route: Route, _ bytes: Span<UInt8>) -> [UInt8] {
        var json: [UInt8] = []
        var object = JSONObjectWriter(to: &json)
        for name in route.parameters.map(\.name) where ![.token, .uniqueID].contains(name) {
            switch set[name] {
            case .absent: continue
            case .text(let range):
                let isUniqueID = set.text[range].starts(with: "unique_id:".utf8)
                guard name != .filters || !isUniqueID else { continue }
                object.name(name.text, to: &json)
                JSONWriter.append(set.text.span, in: range, to: &json)
            case .value(let node) where name == .filters:
                object.name(name.text, to: &json)
                appendFilters(node, bytes, to: &json)
            case .value(let node):
                object.name(name.text, to: &json)
                json.append(bytes.extracting(set.document[node].range))
            }
        }
        object.close(to: &json)
        return TokenRedaction.redact(json)
    }

    private func appendFilters(_ node: Int, _ bytes: Span<UInt8>, to json: inout [UInt8]) {
        var array = JSONArrayWriter(to: &json)
        var element = set.document.firstChild(of: node)
        while let current = element {
            if let text = set.document.string(current, from: bytes), !text.hasPrefix("unique_id:") {
                array.element(to: &json)
                JSONWriter.append(text, to: &json)
            }
            element = set.document.next(after: current, in: node)
        }
        array.close(to: &json)
    }

    // MARK: The setting

    mutating func admitSettings(
        _ route: Route, _ credential: Credential, _ request: Identifier
    ) throws(Refusal) -> Admission {
        beginFaults()
        let isOn = flag(.recordReads)
        if set[.recordReads] == .absent { fault(.recordReads, .missing, "true or false") }
        try judgeFaults(inOrderOf: route)
        return .command(
            CommandAdmission(
                command: DirectoryCommand(
                    request: request, author: credential.id,
                    change: .directory(.recordReads(isOn ?? false))),
                record: administration(
                    "cluster/settings", "", Array("{\"record_reads\":\(isOn ?? false)}".utf8),
                    credential), surface: .native, then: .settings))
    }

    /// The settings of the cluster as the directory has them.
    package var settingsAnswer: Answer {
        Self.json(Array("{\"record_reads\":\(recordsReads)}".utf8))
    }
}
