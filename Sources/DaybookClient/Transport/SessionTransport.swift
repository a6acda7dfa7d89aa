#if !os(Linux)
    import Foundation
    import Security

    /// HTTP through `URLSession`, on Apple's systems.
    final class Transport: Sendable {
        private let session: URLSession
        private let policy: SessionPolicy

        init(authorityFile: String?) throws {
            let configuration = URLSessionConfiguration.ephemeral
            configuration.connectionProxyDictionary = [:]
            configuration.httpMaximumConnectionsPerHost = 64
            configuration.urlCache = nil
            policy = try SessionPolicy(authorityFile: authorityFile)
            session = URLSession(configuration: configuration)
        }

        deinit { session.finishTasksAndInvalidate() }

        func send(_ request: Request, to url: String) async throws -> Response {
            guard let target = URL(string: url + request.target) else {
                throw DaybookError(.configuration, "\(url) is not a URL")
            }
            var message = URLRequest(
                url: target, timeoutInterval: request.silenceLimit / .seconds(1))
            message.httpMethod = request.body == nil ? "GET" : "POST"
            message.httpBody = request.body.map { Data($0) }
            message.allHTTPHeaderFields = request.headers
            let (stream, head) = try await Self.translatingErrors {
                try await session.bytes(for: message, delegate: policy)
            }
            guard let head = head as? HTTPURLResponse else {
                throw DaybookError.unexpected("not HTTP")
            }
            let headers = head.allHeaderFields.map { ("\($0.key)".lowercased(), "\($0.value)") }
            var bytes = stream.makeAsyncIterator()
            func read() async throws -> [UInt8]? {
                var part: [UInt8] = []
                while part.last != 0x0A, part.count < 64 << 10, let byte = try await bytes.next() {
                    part.append(byte)
                }
                return part.isEmpty ? nil : part
            }
            return Response(
                code: head.statusCode, headers: Dictionary(headers) { $1 },
                read: { try await Self.translatingErrors(read) }, cancel: { stream.task.cancel() })
        }

        private static func translatingErrors<Value>(_ work: () async throws -> Value) async throws
            -> Value
        {
            do {
                return try await work()
            } catch {
                try Task.checkCancellation()
                // `SessionPolicy` cancels a request whose host it does not trust.
                let untrusted: [URLError.Code?] = [
                    .serverCertificateUntrusted, .serverCertificateHasBadDate,
                    .serverCertificateHasUnknownRoot, .serverCertificateNotYetValid, .cancelled,
                ]
                let isUntrusted = untrusted.contains((error as? URLError)?.code)
                throw DaybookError(
                    isUntrusted ? .untrusted : .unavailable, error.localizedDescription)
            }
        }
    }

    /// Follows no redirect, and trusts only the given authorities, if there are any.
    private final class SessionPolicy: NSObject, URLSessionTaskDelegate, Sendable {
        /// Certificates in DER form.
        private let authorities: [Data]?

        init(authorityFile: String?) throws {
            authorities = try authorityFile.map { path in
                try String(contentsOfFile: path, encoding: .utf8)
                    .components(separatedBy: "-----BEGIN CERTIFICATE-----").dropFirst()
                    .map { String($0.prefix { $0 != "-" }) }
                    .compactMap { Data(base64Encoded: $0, options: .ignoreUnknownCharacters) }
            }
        }

        func urlSession(
            _ session: URLSession, task: URLSessionTask,
            willPerformHTTPRedirection response: HTTPURLResponse, newRequest request: URLRequest
        ) async -> URLRequest? { nil }

        func urlSession(
            _ session: URLSession, task: URLSessionTask,
            didReceive challenge: URLAuthenticationChallenge
        ) async -> (URLSession.AuthChallengeDisposition, URLCredential?) {
            guard let authorities, let trust = challenge.protectionSpace.serverTrust else {
                return (.performDefaultHandling, nil)
            }
            let anchors = authorities.compactMap { SecCertificateCreateWithData(nil, $0 as CFData) }
            guard SecTrustSetAnchorCertificates(trust, anchors as CFArray) == errSecSuccess,
                SecTrustEvaluateWithError(trust, nil)
            else { return (.cancelAuthenticationChallenge, nil) }
            return (.useCredential, URLCredential(trust: trust))
        }
    }
#endif
