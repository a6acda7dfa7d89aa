// Invariants:
// - Requests go only to the configured endpoint, or to Amazon's for the bucket's region. No
//   `Location` is followed, and no metadata service is asked.
// - Every request may be sent twice without harm.
// - A service's text reaches a message only through `BucketSigner.quote`.

import BucketWire
import Bytes
import CommandLine
import Crypto
import Linux
import Records

/// Sends signed requests to a bucket's service, and repeats those that may succeed later.
final class BucketConnection {
    private static let second: UInt64 = 1_000_000_000
    /// Attempts at one request. The pauses between them add up to about eight seconds.
    private static let attemptLimit: Int = 7
    /// No attempt begins later than this after the first.
    private static let patienceNanoseconds: UInt64 = 60 * second
    /// An attempt fails when it has moved almost nothing for so long.
    private static let stallSeconds: Int = 30
    /// An attempt ends when its request, or the longest response that it accepts, would have passed
    /// at this speed.
    private static let slowestBytesPerSecond: Int = 10_000
    /// Stores refuse a signature whose time is five or fifteen minutes off.
    private static let skewMicroseconds: UInt = 60_000_000
    /// What the user can do about an error, by its code.
    private static let remedies: [String: String] = [
        "NoSuchBucket": "create the bucket, or correct its name",
        "InvalidAccessKeyId": "check AWS_ACCESS_KEY_ID and AWS_ENDPOINT_URL",
        "SignatureDoesNotMatch": "check AWS_SECRET_ACCESS_KEY",
        "ExpiredToken": "renew AWS_SESSION_TOKEN",
        "AccessDenied": "check the permissions of AWS_ACCESS_KEY_ID",
    ]

    private(set) var address: BucketAddress
    /// Requests that were handed to a connection so far.
    private(set) var sentCount: Int = 0
    private let signer: BucketSigner
    private let authorityFile: String?
    private let session: CurlSession = .init()
    private let names: AddressBook = .init()
    /// How far the store's clock is ahead of this host's.
    private var aheadMicroseconds: Int = 0

    init(_ url: String, variables: [String: String]) throws(CommandFailure) {
        let variable = { (name: String) in
            (variables[name] ?? Environment.value(name)).flatMap { $0.isEmpty ? nil : $0 }
        }
        do throws(BucketSettingError) {
            address = try BucketAddress(url, variable: variable)
            signer = try BucketSigner(variable: variable)
        } catch {
            throw CommandFailure(.usage, error.description)
        }
        authorityFile = variable("AWS_CA_BUNDLE")
        if let authorityFile, !SmallFile.exists(authorityFile) {
            throw CommandFailure(.usage, "AWS_CA_BUNDLE names \(authorityFile), which is missing")
        }
    }

    /// The present on the store's clock.
    var now: Timestamp {
        Timestamp(microseconds: Clock.wallMicroseconds())
            .advanced(byMicroseconds: aheadMicroseconds)
    }

    /// The response to a request that succeeded; nil if it is the error `code`. A body of more than
    /// `limit` bytes may be cut short, which its `bodyEnd` tells.
    func send(
        _ request: BucketRequest, limit: Int = XMLElement.byteLimit, allowing code: String? = nil
    ) throws(CommandFailure) -> CurlResponse? {
        if let problem = CurlLibrary.problem(scheme: "https") {
            throw failure(.local, request, problem)
        }
        let end = Clock.monotonicNanoseconds() + Self.patienceNanoseconds
        var attemptCount = 0
        while true {
            do throws(CommandFailure) {
                return try attempt(request, limit: limit, allowing: code)
            } catch {
                attemptCount += 1
                guard error.code == .notReady, attemptCount < Self.attemptLimit,
                    Clock.monotonicNanoseconds() < end
                else { throw error }
            }
            let pause = UInt64(50) << attemptCount
            Thread.sleep(milliseconds: Int32(pause + RandomBytes.makeSeed() % (pause / 2)))
        }
    }

    private func attempt(
        _ request: BucketRequest, limit: Int, allowing code: String?
    ) throws(CommandFailure) -> CurlResponse? {
        // An error's body must fit, however small the object is.
        let response = try exchange(request, limit: min(max(limit, 65_536), Bucket.objectLimit))
        guard response.bodyEnd != .broken else {
            throw failure(.notReady, request, "the response of \(address.authority) broke off")
        }
        let header = { (name: String) in response.headers.first { $0.name == name }?.value }
        let wasSkewed = header("date").flatMap(HTTPDate.timestamp).map { setClock(to: $0) } ?? false
        if request.method == "GET", request.key != nil, response.status == 200 { return response }
        guard let error = BucketError(status: response.status, body: response.body) else {
            guard [200, 204].contains(response.status),
                request.key == nil || request.method != "GET"
            else { throw strangeResponse(to: request) }
            return response
        }
        if error.code == code { return nil }
        let region = header("x-amz-bucket-region") ?? error.region
        let reason = explain(error)
        let hasMoved = region.map { address.move(to: $0) } ?? false
        throw failure(
            error.mayPass || wasSkewed || hasMoved ? .notReady : .refused, request, reason)
    }

    private func exchange(
        _ request: BucketRequest, limit: Int
    ) throws(CommandFailure) -> CurlResponse {
        let addresses: [SocketAddress]
        do throws(AddressError) {
            addresses = try names.waitForAddresses(
                of: address.hostAndPort, nanoseconds: 15 * Self.second)
        } catch {
            throw failure(.notReady, request, error.description)
        }
        var route = CurlRoute(
            scheme: address.isSecure ? "https" : "http", host: address.host, port: address.port,
            addresses: addresses)
        route.authorityFile = authorityFile
        let (target, headers) = signer.sign(request, to: address, now: now)
        var post = CurlPost(
            target: target, headers: headers, body: request.body, responseLimit: limit)
        post.method = request.method
        post.stallSeconds = Self.stallSeconds
        // A store that refuses a long upload may close the connection before its reason is read.
        if request.body.count > 65_536 { post.headers.append("expect: 100-continue") }
        let allowance = { (byteCount: Int) in
            UInt64(Self.stallSeconds + byteCount / Self.slowestBytesPerSecond) * Self.second
        }
        let timeouts = CurlTimeouts(
            sendNanoseconds: allowance(request.body.count), responseNanoseconds: allowance(limit))
        do throws(CurlError) {
            return try session.post(post, on: route, timeouts: timeouts) {
                sentCount += 1
                return true
            }
        } catch {
            let isLasting = [.untrustedCertificate, .wrongCertificateName, .notTLS]
                .contains(error.kind)
            let remedy =
                error.kind == .untrustedCertificate ? "; name its CA in AWS_CA_BUNDLE" : ""
            throw failure(isLasting ? .refused : .notReady, request, error.description + remedy)
        }
    }

    /// Adopts the store's time if it is far from `now`, and tells whether it was.
    private func setClock(to time: Timestamp) -> Bool {
        let distance = now.microseconds(until: time)
        guard distance.magnitude > Self.skewMicroseconds else { return false }
        aheadMicroseconds += distance
        return true
    }

    private func explain(_ error: BucketError) -> String {
        let words = [error.code, error.message].filter { !$0.isEmpty }.joined(separator: ": ")
        let remedy =
            (300..<400).contains(error.status)
            ? "redirects are not followed: check AWS_ENDPOINT_URL and AWS_REGION"
            : Self.remedies[error.code]
        return "\(address.authority) answered HTTP \(error.status)"
            + (words.isEmpty ? "" : " (\(signer.quote(words)))") + (remedy.map { "; \($0)" } ?? "")
    }

    /// The failure for a response that claims success, but is not what S3 defines for `request`.
    func strangeResponse(to request: BucketRequest) -> CommandFailure {
        failure(
            .refused, request,
            "the response of \(address.authority) is not that of S3; check AWS_ENDPOINT_URL")
    }

    func failure(_ code: ExitCode, _ request: BucketRequest, _ reason: String) -> CommandFailure {
        let verb = ["PUT": "write", "DELETE": "delete"][request.method] ?? "read"
        let object = address.url + (request.key.map { "/\($0)" } ?? "")
        return CommandFailure(code, "cannot \(verb) \(object): \(reason)")
    }
}
