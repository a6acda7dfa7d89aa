#if os(Linux)
    import CCurl
    import Foundation
    import Synchronization

    /// HTTP through the system's libcurl. On Linux, `URLSession` can neither trust a private
    /// authority nor pause a response.
    ///
    /// A transfer blocks, so it runs on a thread of its own. Handles are kept with their connections.
    final class Transport: Sendable {
        /// Short requests beyond this number wait for their turn. As many idle handles are kept.
        private static let connectionLimit: Int = 32
        private static let loadError: String? = unsafe daybook_curl_load().map {
            unsafe String(cString: $0)
        }

        private struct Pool {
            var idle: [CurlHandle] = []
            var waiting: [CurlTransfer] = []
            var running: Int = 0
        }

        private let authorityFile: String?
        private let pool: Mutex<Pool> = .init(Pool())

        init(authorityFile: String?) throws {
            if let reason = Self.loadError {
                throw DaybookError(.configuration, "install libcurl 7.76 or later: \(reason)")
            }
            self.authorityFile = authorityFile
        }

        deinit {
            // Closing a TLS connection writes to it.
            Self.detachThread { [idle = pool.withLock { $0.idle }] in
                for handle in idle { handle.close() }
            }
        }

        func send(_ request: Request, to url: String) async throws -> Response {
            let transfer = CurlTransfer(request, url: url + request.target)
            let startsNow = pool.withLock { pool in
                if request.isLongLived { return true }
                guard pool.running < Self.connectionLimit else {
                    pool.waiting.append(transfer)
                    return false
                }
                pool.running += 1
                return true
            }
            if startsNow { Self.detachThread { self.run(from: transfer) } }
            return try await transfer.response()
        }

        /// Runs `first`, and then the transfers that wait for its place.
        private func run(from first: CurlTransfer) {
            var next: CurlTransfer? = first
            while let transfer = next {
                let handle = pool.withLock { $0.idle.popLast() } ?? CurlHandle()
                let error = handle.perform(transfer, authorityFile: authorityFile)
                // The handle returns first, so that the caller's next request finds its connection.
                let surplus: CurlHandle? = pool.withLock { pool in
                    pool.idle.append(handle)
                    return pool.idle.count > Self.connectionLimit ? pool.idle.removeFirst() : nil
                }
                transfer.finish(error)
                surplus?.close()
                if transfer.request.isLongLived { return }
                next = pool.withLock { pool in
                    if pool.waiting.isEmpty { pool.running -= 1 }
                    return pool.waiting.isEmpty ? nil : pool.waiting.removeFirst()
                }
            }
        }

        /// TLS raises SIGPIPE on a closed connection. The thread blocks that signal, and leaves
        /// the program's own handling of it alone.
        private static func detachThread(_ work: @escaping @Sendable () -> Void) {
            Thread.detachNewThread {
                var signals = sigset_t()
                unsafe sigaddset(&signals, SIGPIPE)
                unsafe pthread_sigmask(SIG_BLOCK, &signals, nil)
                work()
            }
        }
    }

    /// One libcurl handle with its connections. One thread at a time uses it.
    @safe private final class CurlHandle: @unchecked Sendable {
        /// CURLOPT_ numbers, which are part of libcurl's ABI.
        private enum Option: Int32 {
            case noSignal = 99, connectTimeoutMS = 156, sslVersion = 32, httpVersion = 84
            case url = 10_002, proxy = 10_004, httpHeader = 10_023, caInfo = 10_065
            case caPath = 10_097, acceptEncoding = 10_102, pathAsIs = 234
        }

        private let session: OpaquePointer? = unsafe daybook_curl_open()

        func close() {
            if let session = unsafe session { unsafe daybook_curl_close(session) }
        }

        func perform(_ transfer: CurlTransfer, authorityFile: String?) -> DaybookError? {
            guard unsafe session != nil, configure(transfer, authorityFile: authorityFile) else {
                return DaybookError(.configuration, "libcurl refuses the request's options")
            }
            guard transfer.begin() else { return nil }
            let code = unsafe (transfer.request.body ?? []).withUnsafeBytes { body in
                unsafe daybook_curl_perform(
                    session, body.isEmpty ? nil : body.baseAddress, body.count,
                    { context, event, bytes, count in
                        guard let context = unsafe context else { return -1 }
                        let transfer = unsafe Unmanaged<CurlTransfer>.fromOpaque(context)
                            .takeUnretainedValue()
                        let part = unsafe [UInt8](
                            UnsafeRawBufferPointer(start: bytes, count: bytes == nil ? 0 : count))
                        return transfer.handle(Int(event), part, count: count) ? 0 : -1
                    }, Unmanaged.passUnretained(transfer).toOpaque())
            }
            let details = unsafe String(cString: daybook_curl_error_details(session))
            switch code {
            case 0: return nil
            // CURLE_ABORTED_BY_CALLBACK, CURLE_PEER_FAILED_VERIFICATION and CURLE_SSL_CACERT_BADFILE.
            case 42: return DaybookError(.unavailable, "no response in time")
            case 60, 77: return DaybookError(.untrusted, "\(details); check `ca` or DAYBOOK_CA")
            default:
                let summary = unsafe String(cString: daybook_curl_error_text(code))
                return DaybookError(.unavailable, details.isEmpty ? summary : details)
            }
        }

        private func configure(_ transfer: CurlTransfer, authorityFile: String?) -> Bool {
            unsafe daybook_curl_reset(session)
            // 6 is TLS 1.2 or later, and 2 is HTTP/1.1.
            let numbers: [Option: Int] = [
                .noSignal: 1, .connectTimeoutMS: 3_000, .sslVersion: 6, .httpVersion: 2,
                .pathAsIs: 1,
            ]
            // The empty texts turn proxy variables off, and all known compressions on.
            var texts: [Option: String] = [.url: transfer.url, .proxy: "", .acceptEncoding: ""]
            texts[.caInfo] = authorityFile ?? Self.variable("SSL_CERT_FILE")
            if authorityFile == nil {
                texts[.caPath] = Self.variable("SSL_CERT_DIR")
            } else {
                // Otherwise the system's folder is searched too. Builds without one refuse this.
                _ = unsafe daybook_curl_set_text(session, Option.caPath.rawValue, nil)
            }
            let headers = transfer.request.headers.map { "\($0): \($1)" } + ["Expect:"]
            return numbers.allSatisfy {
                unsafe daybook_curl_set_number(session, $0.rawValue, $1) == 0
            }
                && texts.allSatisfy { unsafe daybook_curl_set_text(session, $0.rawValue, $1) == 0 }
                && headers.allSatisfy {
                    unsafe daybook_curl_append(session, Option.httpHeader.rawValue, $0) == 0
                }
        }

        /// One of OpenSSL's variables, which commands obey too.
        private static func variable(_ name: String) -> String? {
            unsafe getenv(name).map { unsafe String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
        }
    }
#endif
