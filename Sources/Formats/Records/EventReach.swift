import Bytes

// Invariant: whatever way of reading, this alone judges whose an event is. It is part of the reader's filter,
// on the node that answers or in a gateway that shares the end of the log.

/// Whose events a reader sees: of audit events and of administrative ones those of all applications, or
/// of its own.
package struct EventReach: Equatable, Sendable {
    package static let all = EventReach(auditEvents: .all, administration: .all, of: nil)

    package let auditEvents: Reach
    package let administration: Reach
    /// The reader's own application, as records name it; empty for none, which has no events.
    package let application: [UInt8]
    /// The directory's number of it, by which a record names the event's owner where somebody else wrote it;
    /// 0 for none.
    package let number: UInt16
    /// The users who administer the cluster; see `RecordFiling`. The node that reads fills this in.
    package var clusterAdministrators: [UserID] = []

    package init(auditEvents: Reach, administration: Reach, of application: ApplicationRow?) {
        self.init(
            auditEvents: auditEvents, administration: administration,
            application: application.map { Array($0.slug.utf8) } ?? [],
            number: application.flatMap { UInt16(exactly: $0.number) } ?? 0)
    }

    /// Who sees everything is the same reader, whatever its application.
    package init(
        auditEvents: Reach, administration: Reach, application: [UInt8], number: UInt16
    ) {
        let isBounded = auditEvents == .own || administration == .own
        self.auditEvents = auditEvents
        self.administration = administration
        self.application = isBounded ? application : []
        self.number = isBounded ? number : 0
    }

    /// Whether the reader sees `record`, which is in `bytes`.
    package func accepts(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        switch record.resource == .administration ? administration : auditEvents {
        case .all: true
        case .own:
            isOwn(record.foreignOwner, bytes, record.application) && !isMisfiled(record, bytes)
        }
    }

    /// The same for an audit event with these fields of its record.
    package func acceptsAuditEvent(foreignOwner: UInt16?, application: Span<UInt8>) -> Bool {
        auditEvents == .all || isOwn(foreignOwner, application, 0..<application.count)
    }

    private func isMisfiled(_ record: RecordView, _ bytes: Span<UInt8>) -> Bool {
        guard record.resource == .administration, let user = Writer.user(bytes, record.writtenBy)
        else { return false }
        return clusterAdministrators.contains(user)
            && !RecordFiling.concernsItsApplication(record, in: bytes)
    }

    /// Whether the reader sees that there was an event which a compaction took away. Stubs of older rules do
    /// not say whose it was.
    package func accepts(_ stub: RecordStub) -> Bool {
        guard auditEvents == .own else { return true }
        guard let authorship = stub.authorship else { return false }
        let slug = authorship.writer.application
        return isOwn(authorship.foreignOwner, slug.span, 0..<slug.count)
    }

    /// Whether the reader sees that there was an event which was erased. Nothing says whose it was.
    package var acceptsErased: Bool { auditEvents == .all }

    /// `writer`: the application, in `bytes`, that the event was recorded for.
    private func isOwn(
        _ foreignOwner: UInt16?, _ bytes: Span<UInt8>, _ writer: Range<Int>
    ) -> Bool {
        guard !application.isEmpty else { return false }
        if let foreignOwner { return foreignOwner != 0 && foreignOwner == number }
        return bytes.equals(application.span, in: writer)
    }
}
