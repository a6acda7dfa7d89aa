internal import Glibc

/// The expected content of a PEM file.
enum PEMFileKind: String {
    case certificate, key, authority
}

extension TLSFailure {
    /// Bytes of a file that are read to explain a failure; a longer one gets OpenSSL's reason alone.
    private static let inspectedBytes = 1_048_576

    /// OpenSSL could not load the file: the kernel's reason or OpenSSL's, and the fix if one is known.
    init(loading kind: PEMFileKind, _ path: String) {
        let reason = Self.lastReason()
        var details = reason.isEmpty ? [] : [reason]
        do throws(SystemError) {
            let bytes = try SmallFile.read(path, limit: Self.inspectedBytes)
            if let fix = Self.fix(for: bytes, kind) { details.append(fix) }
        } catch let error where error.code != EFBIG {
            details = ["\(error.text) (\(error.name))"]
            if error.code == EACCES {
                details.append(
                    "user \(geteuid()) needs to read the file and enter each directory above it. "
                        + "For the services, copy it to /etc/daybook (docs/guides/tls.md)")
            }
        } catch {}
        description = "\(kind.rawValue) \(path): \(details.joined(separator: "; "))"
    }

    private static func fix(for bytes: [UInt8], _ kind: PEMFileKind) -> String? {
        func has(_ text: String) -> Bool { bytes.firstRange(of: Array(text.utf8)) != nil }
        guard has("-----BEGIN ") else {
            // DER begins with a SEQUENCE.
            guard bytes.first == 0x30 else { return "the file is not in PEM format" }
            let (pkcs12, der) = kind == .key ? ("-nocerts -noenc", "pkey") : ("-nokeys", "x509")
            return "the file is binary, not PEM. Convert a .pfx or .p12 with `openssl pkcs12 -in "
                + "FILE \(pkcs12) -out NEW`, and DER with `openssl \(der) -inform der -in FILE "
                + "-out NEW`"
        }
        guard kind == .key else {
            return has("CERTIFICATE-----") ? nil : "the file holds no certificate"
        }
        if has("BEGIN ENCRYPTED PRIVATE KEY") || has("Proc-Type: 4,ENCRYPTED") {
            return
                "the key is encrypted. Remove its passphrase with `openssl pkey -in FILE -out NEW`"
        }
        return has("PRIVATE KEY-----") ? nil : "the file holds no private key"
    }
}
