import Delivery
import JSON
import Ledger
import Records

/// Reads the one setting that a request changes.
enum ClusterSettingRequest {
    static let parameters: [RouteParameter] = [
        .optional(.recordReads, .flag), .optional(.notify, .texts), .optional(.watchBackups, .flag),
    ]

    /// Returns the change, and the details of its record.
    static func read(
        _ reader: inout ParameterReader, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> (change: DirectoryChange, details: JSONObject) {
        let words = reader.texts(.notify, bytes, limit: MonitorLimits.targets)
        if let isOn = reader.flag(.watchBackups) {
            if words == nil, reader.set[.recordReads] == .absent {
                try reader.validateInDeclaredOrder()
                return (.backup(.watch(isOn)), [:])
            }
            if isOn != state.directory?.backups.isWatched {
                reader.fault(.watchBackups, .notAllowed, "not together with another setting")
            }
        }
        guard let words, reader.set[.recordReads] == .absent else {
            // A client may post the whole response back, with only `record_reads` changed.
            if words != nil, words != state.directory.map({ FindingAudience($0).recipients }) {
                reader.fault(.notify, .notAllowed, "not together with record_reads")
            }
            if reader.set[.recordReads] == .absent, reader.faults.isEmpty {
                reader.fault(.recordReads, .missing, "true or false")
            }
            let isOn = reader.flag(.recordReads) ?? false
            try reader.validateInDeclaredOrder()
            return (.recordReads(isOn), ["record_reads": isOn])
        }
        let chosen: [String]? =
            words == ["default"] ? nil : words == ["none"] ? [] : recipients(words, &reader, state)
        try reader.validateInDeclaredOrder()
        return (.notify(chosen), [:])
    }

    /// A stored target needs no kind. An unknown one is refused, because nobody would hear of the mistake.
    private static func recipients(
        _ words: [String], _ reader: inout ParameterReader, _ state: GatewayState
    ) -> [String] {
        let (site, directory) = (state.targetSite, state.directory)
        let recipients = words.map { word in
            site.storedKind(of: word, directory).map { "\($0.slug):\(word)" } ?? word
        }
        MonitorRequest.validateTargets(recipients, as: .notify, &reader)
        if let detail = site.misspelling(among: recipients, stored: recipients, directory) {
            reader.fault(.notify, .notAllowed, detail)
        }
        let targets = recipients.compactMap { ChatTarget($0) }
        for target in targets
        where !site.hasFile(target.name) && directory?.targets.row(named: target.name) == nil {
            reader.fault(
                .notify, .unrecognized, TargetSite.missingReason(target.name, kind: target.kind))
        }
        if reader.faults.isEmpty, targets.count < recipients.count,
            !MailAddress.isSender(state.mailSender),
            directory.map({ FindingAudience($0).sender }) == ""
        {
            reader.fault(.notify, .notAllowed, "mail needs a sender: run `daybook mail set`")
        }
        return recipients
    }
}
