import Bytes
import Records

// The stored mail server: who may change it, and its section in state tables and for gateways.

extension Directory {
    /// After the loss of the key, a target's secret is replaced first, then sign-in's, then this one.
    func validate(mailServer new: MailServer?, _ author: Authority) throws(DirectoryObjection) {
        guard author.administersCluster else { throw .permission }
        guard new?.isValid ?? true else { throw .malformed }
        guard let password = new?.login?.password, password != mailServer?.login?.password,
            let keyID = targets.keyID ?? provider?.secret.keyID
        else { return }
        guard password.keyID == keyID else { throw .otherKey }
    }

    mutating func set(mailServer new: MailServer?, at time: Timestamp) {
        mailServer = new
        targets.forgetDelivery(to: TargetOutcome.mailServerName)
        mail.retryNotices(at: time) { $0.order.target == nil }
    }

    func appendMailServerSection(to bytes: inout [UInt8]) {
        guard let mailServer else { return }
        bytes.append(StateSection.mailServer.rawValue)
        mailServer.append(to: &bytes)
    }

    mutating func readMailServerSection(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.mailServer.rawValue else {
            return
        }
        _ = try cursor.take(1)
        mailServer = try MailServer(&cursor, bytes)
    }
}
