import Bytes
import JSON
import PeerWire
import Records

// One event: posted, or read by its unique_id.

extension GatewayCore {
    mutating func admitEvent(
        _ credential: Credential, _ bytes: Span<UInt8>
    ) throws(Refusal) -> Admission {
        let refusal = try readEvent(credential, bytes)
        draft.removeAll(keepingCapacity: true)
        encodeDraft(credential)
        return .append(
            EventAdmission(
                uniqueID: Array(set.text[reading.parameters.uniqueID]),
                expected: reading.expected, refusalOfNew: refusal, views: views(credential),
                hostMoment: hostMoment(credential)))
    }

    /// Appends the event that was read last to `draft`, as a stored record.
    mutating func encodeDraft(_ credential: Credential) {
        RecordEncoder.append(
            reading.parameters, values: set.text, application: credential.applicationBytes,
            writtenBy: credential.writtenBy, hash: hash, to: &draft)
    }

    mutating func admitRead(
        _ credential: Credential, _ bytes: Span<UInt8>, history: Bool
    ) throws(Refusal) -> Admission {
        reading.faults.removeAll(keepingCapacity: true)
        let uniqueID = subject()
        let revision = history ? nil : revision(bytes)
        reading.readViews(set)
        let read = try readAdmission(
            credential, of: uniqueID, revision: revision, history: history, on: .compatible,
            views: views(credential))
        guard reading.faults.isEmpty else { throw Refusal.judging(reading.faults) }
        return .read(read)
    }

    /// The unique_id that is asked for; any text, for it need not be one that could be posted.
    private mutating func subject() -> [UInt8] {
        let fault: ParameterFault
        switch set[.uniqueID] {
        case .absent: fault = ParameterFault("unique_id", .missing, "it is required")
        case .value: fault = ParameterFault("unique_id", .wrongType, "a string")
        case .text(let range):
            if !range.isEmpty { return Array(set.text[range]) }
            fault = ParameterFault("unique_id", .empty, "at least one character")
        }
        reading.faults.append(fault)
        return []
    }

    private mutating func revision(_ bytes: Span<UInt8>) -> Revision? {
        switch set[.revision] {
        case .absent: return nil
        case .text(let range):
            if range.isEmpty { return nil }
        case .value(let node):
            if let number = set.document.integer(node, from: bytes), number > 0 {
                return Revision(UInt32(clamping: number))
            }
        }
        reading.faults.append(ParameterFault("revision", .wrongType, "a whole number from 1"))
        return nil
    }
}
