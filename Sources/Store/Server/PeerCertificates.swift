package import Linux

/// The certificate of this process inside the cluster and the authority of the others. They can be read
/// anew while connections are open: those go on, and later ones use the new files.
package final class PeerCertificates: Sendable {
    private let files: TLSFiles
    private let present: Locked<TLSContext>

    package init(_ files: TLSFiles) throws(TLSFailure) {
        self.files = files
        present = Locked(try .mutual(files))
    }

    var context: TLSContext { present.withLock { $0 } }

    /// Reads the files again; when that fails, nothing changes.
    package func renew() throws(TLSFailure) {
        let context = try TLSContext.mutual(files)
        present.withLock { $0 = context }
    }
}
