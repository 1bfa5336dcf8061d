// Signs in, sends a message and streams updates: swift Chat.swift <url> <username> <password> [<to> <text>]
import Foundation

typealias Json = [String: Any]
let (url, arguments) = (URL(string: CommandLine.arguments[1])!, CommandLine.arguments)

func post(_ path: String, _ body: Json, token: String = "") async throws -> Json {
    var request = URLRequest(url: url.appending(path: path))
    request.httpMethod = "POST"
    request.httpBody = try JSONSerialization.data(withJSONObject: body)
    request.setValue("application/json", forHTTPHeaderField: "Content-Type")
    if token != "" { request.setValue("Bearer \(token)", forHTTPHeaderField: "Authorization") }
    let (answer, _) = try await URLSession.shared.data(for: request)
    return try JSONSerialization.jsonObject(with: answer) as! Json
}

var tokens = try await post("v1/auth/signup", ["username": arguments[2], "password": arguments[3]])["tokens"] as! Json
print("signed in as", tokens["userId"]!)
if arguments.count > 5 {
    let body = ["body": ["message": ["text": ["body": arguments[5]]]]]
    let sent = try await post("v1/conversations/\(arguments[4])/messages", body, token: tokens["accessToken"] as! String)
    print("sent with sequence", sent["sequence"]!)
}
var socket = URLComponents(url: url.appending(path: "v1/ws"), resolvingAgainstBaseURL: false)!
socket.scheme = url.scheme == "https" ? "wss" : "ws"
var (syncToken, read) = ("", [String: Json]())
while true {  // Each iteration opens a connection and resumes where the previous one ended.
    let live = URLSession.shared.webSocketTask(with: socket.url!, protocols: ["parley.v1.json"])
    func tell(_ frame: Json) async throws {
        try await live.send(.string(String(decoding: JSONSerialization.data(withJSONObject: frame), as: UTF8.self)))
    }
    live.resume()
    let resume: Json = ["syncToken": syncToken, "cursors": Array(read.values)]
    try? await tell(["id": 1, "hello": ["token": tokens["accessToken"]!, "resume": resume]])
    while case .string(let text)? = try? await live.receive() {
        let parsed = try JSONSerialization.jsonObject(with: Data(text.utf8))
        for frame in parsed as? [Json] ?? [parsed as! Json] {
            for item in (frame["rows"] as? Json)?["items"] as? [Json] ?? [] {
                for row in item["rows"] as! [Json] {
                    let message = (row["body"] as? Json)?["message"] as? Json
                    print(row["senderUserId"]!, (message?["text"] as? Json)?["body"] ?? "")
                }
                let id = item["conversationId"] as! String
                read[id] = ["conversationId": id, "epoch": item["epoch"]!, "sequence": item["head"]!]
            }
            let told = (frame["caughtUp"] ?? frame["token"]) as? Json
            syncToken = told?["syncToken"] as? String ?? syncToken
            if frame["ping"] != nil { try? await tell(["pong": Json()]) }
        }
    }
    try await Task.sleep(for: .seconds(1))
    tokens = try await post("v1/auth/refresh", ["refreshToken": tokens["refreshToken"]!])["tokens"] as! Json
}
