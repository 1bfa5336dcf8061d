"""Signs in, sends a message and streams updates: python chat.py <host:port> <username> <password> [<to> <text>]"""
import queue, sys, time
import grpc
from parley.client.v1 import messages_pb2_grpc, session_pb2_grpc, users_pb2_grpc
from parley.client.v1.messages_pb2 import SendRequest
from parley.client.v1.session_pb2 import ClientFrame
from parley.client.v1.users_pb2 import RefreshRequest, SignUpRequest

address, username, password, *message = sys.argv[1:]
pings = {"keepalive_time_ms": 1000, "keepalive_timeout_ms": 3000, "http2.ping_timeout_ms": 3000, "http2.max_pings_without_data": 0}
channel = grpc.insecure_channel(address, [("grpc." + name, value) for name, value in pings.items()])  # with TLS: grpc.secure_channel
auth = users_pb2_grpc.AuthServiceStub(channel)
live = session_pb2_grpc.SessionServiceStub(channel)
tokens = auth.SignUp(SignUpRequest(username=username, password=password)).tokens
print("signed in as", tokens.user_id, flush=True)
if message:
    send = SendRequest(to=message[0], body={"message": {"text": {"body": message[1]}}})
    signed = [("authorization", "Bearer " + tokens.access_token)]
    sent = messages_pb2_grpc.MessagesServiceStub(channel).Send(send, metadata=signed)
    print("sent with sequence", sent.sequence, flush=True)
sync_token, read = "", {}
while True:  # Each iteration opens a connection and resumes where the previous one ended.
    frames = queue.SimpleQueue()
    resume = {"sync_token": sync_token, "cursors": list(read.values())}
    frames.put(ClientFrame(id=1, hello={"token": tokens.access_token, "resume": resume}))
    try:
        for frame in live.Connect(iter(frames.get, None), wait_for_ready=True):
            for item in frame.rows.items:
                for row in item.rows:
                    print(f"{row.sender_user_id}: {row.body.message.text.body}", flush=True)
                place = {"epoch": item.epoch, "sequence": item.head}
                read[item.conversation_id] = {"conversation_id": item.conversation_id, **place}
            sync_token = frame.caught_up.sync_token or frame.token.sync_token or sync_token
            if frame.HasField("ping"):
                frames.put(ClientFrame(pong={}))
    except grpc.RpcError as error:
        print(error.details(), file=sys.stderr)
    frames.put(None)
    time.sleep(1)
    renewal = RefreshRequest(refresh_token=tokens.refresh_token)
    tokens = auth.Refresh(renewal, wait_for_ready=True).tokens
