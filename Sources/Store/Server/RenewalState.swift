import Diagnosis
import Gateway
package import Linux

/// The result of a host's last look at the certificates that it issues itself.
package struct RenewalState: Equatable, Sendable {
    package static let authorityWarningDays = CertificateView.authorityWarningDays

    /// The certificates that the host renews.
    package var files: Set<String> = []
    /// Reasons why certificates cannot be renewed, by file.
    package var errors: [String: String] = [:]
    package var webAuthority: TLSCertificate?
    /// The names of `--cluster-hosts` and `--shared-name` that the web authority does not permit.
    package var refusedNames: [String] = []
    /// Whether it renews its node's certificate. The other nodes are then taken to do so too.
    package var coversNodes: Bool = false

    package init() {}

    /// Marks the rows that renew themselves, and adds one for the web authority.
    func annotate(_ rows: [CertificateRow]) -> [CertificateRow] {
        var rows = rows
        for (place, row) in rows.enumerated()
        where row.file.isEmpty ? coversNodes : files.contains(row.file) {
            rows[place].external = nil
            rows[place].renewsItself = true
        }
        for (place, row) in rows.enumerated() { rows[place].renewalError = errors[row.file] }
        if let authority = webAuthority {
            var row = CertificateRow(
                holder: authority.name, file: authority.file, end: authority.end)
            row.isWebAuthority = true
            rows.append(row)
        }
        return rows
    }
}
