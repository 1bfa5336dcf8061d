import module java.net.http;

// Signs up, sends and reads messages with the JDK's HTTP client and no generated code. Argument: the server URL.
static final HttpClient CLIENT = HttpClient.newHttpClient();

void main(String[] args) throws Exception {
  String url = args[0];
  String ana = ask(url + "/v1/auth/signup", "", "{\"username\":\"ana\",\"password\":\"correct horse\"}");
  String bob = ask(url + "/signup", "", "{\"username\":\"bob\",\"password\":\"correct horse\"}");
  String path = "/v1/conversations/direct:" + field(bob, "user_id") + "/messages";
  String text = "{\"body\":{\"message\":{\"text\":{\"body\":\"Hello from Java\"}}}}";
  IO.println(ask(url + path, field(ana, "accessToken"), text));
  IO.println(ask(url + "/get-messages", field(bob, "access_token"), null));
  IO.println(ask(url + "/readyz", "", null));
  WebSocket socket = CLIENT.newWebSocketBuilder().subprotocols("parley.v1.json")
      .buildAsync(URI.create(url.replace("http", "ws") + "/v1/ws"), new WebSocket.Listener() {})
      .get(10, TimeUnit.SECONDS);
  IO.println("WebSocket " + socket.getSubprotocol());
  socket.abort();
}

/** Sends a GET request if there is no body. */
String ask(String url, String token, String body) throws Exception {
  HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url));
  if (!token.isEmpty()) request.header("authorization", "Bearer " + token);
  if (body != null)
    request.header("content-type", "application/json").POST(HttpRequest.BodyPublishers.ofString(body));
  HttpResponse<String> answer = CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
  if (answer.statusCode() >= 300) throw new IllegalStateException(answer + " " + answer.body());
  return answer.body();
}

String field(String json, String name) {
  Matcher found = Pattern.compile("\"" + name + "\":\"([^\"]+)\"").matcher(json);
  if (!found.find()) throw new IllegalStateException("no " + name + " in " + json);
  return found.group(1);
}
