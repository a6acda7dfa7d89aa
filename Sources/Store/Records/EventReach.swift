import Bytes

// Invariant: on every read path, only this type decides which application an event belongs to. It
// is part of the reader's filter, on the responding node or in a gateway that shares the log's
// tail.

/// The events that a reader may see: those of all applications, or only of its own. The scope is
/// set separately for audit events and administrative events.
package struct EventReach: Equatable, Sendable {
    package static let all = EventReach(auditEvents: .all, administration: .all, of: nil)

    package let auditEvents: Reach
    package let administration: Reach
    /// The slug of the reader's application; empty if it has none, and so owns no events.
    package let application: [UInt8]
    /// The application's numeric id; 0 for none. Revisions by other writers store it as the owner.
    package let number: UInt16
    /// The users who administer the cluster; see `RecordFiling`. The node that reads fills this in.
    package var clusterAdministrators: [UserID] = []
    /// The user who must own the event. Only the read of one event has it, from `LogRules.v9` on.
    package var owner: UserID?

    package init(auditEvents: Reach, administration: Reach, of application: ApplicationRow?) {
        self.init(
            auditEvents: auditEvents, administration: administration,
            application: application.map { Array($0.slug.utf8) } ?? [],
            number: application.flatMap { UInt16(exactly: $0.number) } ?? 0)
    }

    /// Ignores `application` and `number` if both scopes are `.all`, so that all unrestricted
    /// values compare equal.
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

    /// Whether the reader sees an audit event with this owner and writing application.
    package func acceptsAuditEvent(foreignOwner: UInt16?, application: Span<UInt8>) -> Bool {
        auditEvents == .all || isOwn(foreignOwner, application, 0..<application.count)
    }

    private func isMisfiled(_ record: RecordView, _ bytes: Span<UInt8>) -> Bool {
        guard record.resource == .administration, let user = Writer.user(bytes, record.writtenBy)
        else { return false }
        return clusterAdministrators.contains(user)
            && !RecordFiling.concernsItsApplication(record, in: bytes)
    }

    /// Whether the reader may see the stub (tombstone) of a compacted event. Stubs in the older
    /// format have no owner, so only readers with access to all applications see them.
    package func accepts(_ stub: RecordStub) -> Bool {
        guard auditEvents == .own else { return true }
        guard let authorship = stub.authorship else { return false }
        let slug = authorship.writer.application
        return isOwn(authorship.foreignOwner, slug.span, 0..<slug.count)
    }

    /// Whether the reader may see erased events' tombstones. They have no owner, so this requires
    /// access to all applications.
    package var acceptsErased: Bool { auditEvents == .all }

    /// Whether the reader's application owns the event. `writer` is the range of the writer's slug.
    private func isOwn(
        _ foreignOwner: UInt16?, _ bytes: Span<UInt8>, _ writer: Range<Int>
    ) -> Bool {
        guard !application.isEmpty else { return false }
        if let foreignOwner { return foreignOwner != 0 && foreignOwner == number }
        return bytes.equals(application.span, in: writer)
    }
}
