// A transfer hands a response from libcurl's thread to one task:
// 1. The thread collects the head, appends the body to a buffer, and wakes the task.
// 2. When the buffer is full, the thread waits until the task has taken it. The socket is then not
//    read, so the server pauses too. That wait does not count as the server's silence.
// 3. The thread's end comes after all buffered bytes.
// 4. A cancellation wakes both. The task throws at once, and the thread's next callback, which is at
//    most a second away, aborts the transfer.

#if os(Linux)
    import CCurl
    import Foundation
    import Synchronization

    final class CurlTransfer: Sendable {
        /// The thread pauses when this many decompressed bytes are unread.
        private static let bufferLimit: Int = 256 << 10

        private struct State {
            var code: Int = 0
            var headers: [String: String] = [:]
            var hasHead: Bool = false
            var buffer: [UInt8] = []
            var end: Result<Void, any Error>?
            var isPaused: Bool = false
            var sentBytes: Int = 0
            var lastActivity: ContinuousClock.Instant = .now
            var reader: CheckedContinuation<Void, Never>?
        }

        let request: Request
        let url: String
        private let state: Mutex<State> = .init(State())
        private let room: DispatchSemaphore = .init(value: 0)

        init(_ request: Request, url: String) {
            self.request = request
            self.url = url
        }

        // The task's side.

        func response() async throws -> Response {
            await wait { $0.hasHead }
            let head = state.withLock { $0.hasHead ? (code: $0.code, headers: $0.headers) : nil }
            guard let head else {
                try state.withLock { try $0.end?.get() }
                throw DaybookError.unexpected("not HTTP")
            }
            return Response(code: head.code, headers: head.headers, read: read, cancel: cancel)
        }

        private func read() async throws -> [UInt8]? {
            await wait { !$0.buffer.isEmpty }
            try Task.checkCancellation()
            return try state.withLock { state in
                guard !state.buffer.isEmpty else {
                    try state.end?.get()
                    return nil
                }
                resume(&state)
                defer { state.buffer = [] }
                return state.buffer
            }
        }

        /// Returns when `isReady` holds or the transfer has ended.
        private func wait(until isReady: (State) -> Bool) async {
            await withTaskCancellationHandler {
                while !state.withLock({ isReady($0) || $0.end != nil }) {
                    await withCheckedContinuation { reader in
                        let waits = state.withLock {
                            $0.reader = isReady($0) || $0.end != nil ? nil : reader
                            return $0.reader != nil
                        }
                        if !waits { reader.resume() }
                    }
                }
            } onCancel: {
                cancel()
            }
        }

        private func cancel() { finish(CancellationError()) }

        private func resume(_ state: inout State) {
            if state.isPaused { room.signal() }
            state.isPaused = false
        }

        // The thread's side.

        /// Starts the clock. Returns false if the transfer was cancelled while it waited.
        func begin() -> Bool {
            state.withLock {
                $0.lastActivity = .now
                return $0.end == nil
            }
        }

        /// Handles an event of `daybook_curl_callback`, and returns whether to go on.
        func handle(_ event: Int, _ bytes: [UInt8], count: Int) -> Bool {
            if event == DAYBOOK_CURL_PROGRESS {
                return state.withLock { state in
                    if count != state.sentBytes { state.lastActivity = .now }
                    state.sentBytes = count
                    return state.end == nil && .now < state.lastActivity + request.silenceLimit
                }
            }
            let mustPause = update { state in
                if event == DAYBOOK_CURL_LINE, !state.hasHead { Self.add(line: bytes, to: &state) }
                if event == DAYBOOK_CURL_BODY { state.buffer += bytes }
                state.isPaused = state.end == nil && state.buffer.count >= Self.bufferLimit
                return state.isPaused
            }
            if mustPause { room.wait() }
            return begin()
        }

        func finish(_ error: (any Error)?) {
            update { state in
                if state.end == nil { state.end = error.map { .failure($0) } ?? .success(()) }
                resume(&state)
            }
        }

        /// Changes the state, and wakes the task if it has something to read. That happens outside
        /// the lock, because a cancellation takes the task's own lock first.
        private func update<Value: Sendable>(_ change: (inout State) -> Value) -> Value {
            let (value, reader) = state.withLock { state in
                let value = change(&state)
                return (value, state.hasHead || state.end != nil ? state.reader.take() : nil)
            }
            reader?.resume()
            return value
        }

        private static func add(line bytes: [UInt8], to state: inout State) {
            let line = String(decoding: bytes.prefix { $0 != 0x0D && $0 != 0x0A }, as: UTF8.self)
            if line.hasPrefix("HTTP/") {
                state.code = line.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
            } else if let colon = line.firstIndex(of: ":") {
                let value = line[colon...].dropFirst().drop { $0 == " " }
                state.headers[line[..<colon].lowercased()] = String(value)
            }
            // An interim response, such as 100 Continue, is followed by another head.
            state.hasHead = line.isEmpty && state.code >= 200
        }
    }
#endif
