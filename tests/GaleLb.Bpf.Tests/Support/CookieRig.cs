using System.Net;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>One client of a flooded service of <see cref="World"/>, and its node. Each frame must leave with right checksums.</summary>
internal sealed class CookieRig(PacketRig rig, IPEndPoint client)
{
    /// <summary>The first sequence numbers of the data of both ends. That of the node wraps around soon.</summary>
    public const uint First = 1_000, NodeFirst = 0xffff_fff0;

    /// <summary>MSS 1460, SACK, time stamps and scale 7.</summary>
    public const string Linux = "020405b40402080a000000010000000001030307";

    /// <summary>MSS 1460, SACK and scale 9.</summary>
    public const string NodeOffer = "020405b40101040201030309";

    public static readonly ServiceId Service = new(1);

    public IPEndPoint Client => client;

    public IPEndPoint Vip => World.Vip(client.AddressFamily == World.VipFour.AddressFamily);

    public uint Cookie { get; private set; }

    /// <summary>The last SYN that a node has got.</summary>
    public ParsedFrame AtNode { get; private set; } = null!;

    /// <summary>The flow of the client; null if it has none.</summary>
    public GaleFlow? Flow => rig.Table.TryLookUp(Key, out GaleFlow flow) ? flow : null;

    private GaleFlowKey Key => new()
    {
        Source = GaleAddress.From(client.Address),
        SourcePort = new Be16((ushort)client.Port),
        Destination = GaleAddress.From(Vip.Address),
        DestinationPort = new Be16((ushort)Vip.Port),
        Protocol = Tcp,
    };

    /// <summary>Lets the services have cookies during a flood.</summary>
    public static void Enable(PacketRig rig)
    {
        new ChoiceRig(rig).Change(service => service with { Extras = service.Extras | GaleServiceExtra.Cookies });
        rig.Floods.RenewSecrets(MonotonicClock.Milliseconds(TimeProvider.System));
    }

    public static ref GaleFlood Flood(PacketRig rig) => ref rig.Floods.Value.Services[Service.Value];

    public static void SetFlooded(PacketRig rig, bool isFlooded) =>
        Flood(rig).FloodedMs = isFlooded ? (MonotonicClock.Milliseconds(TimeProvider.System) - 100) | 1 : 0;

    /// <summary>Sends a SYN during a flood, and returns its SYN/ACK.</summary>
    public ParsedFrame GetCookie(string options = Linux)
    {
        SetFlooded(rig, true);
        ParsedFrame answer = FromClient(Syn, First - 1, 0, options: options)!;
        (answer.Destination, answer.TcpFlags).Should().Be((client, Syn | Ack));
        Cookie = answer.Sequence;
        return answer;
    }

    /// <summary>Sends the client's acknowledgement of the cookie, and returns what becomes of it.</summary>
    public ParsedFrame? Acknowledge() => FromClient(Ack, First, Cookie + 1);

    /// <summary>Probes the closed window as Linux does.</summary>
    public ParsedFrame? Probe() => FromClient(Ack, First - 1, Cookie + 1);

    /// <summary>Sends the node's SYN/ACK, and returns what the client gets.</summary>
    public ParsedFrame? Accept(string options = NodeOffer) => FromNode(Syn | Ack, NodeFirst - 1, First, window: 64_000, options: options);

    /// <summary>Makes the whole handshake.</summary>
    public CookieRig Open(string options = Linux, string nodeOptions = NodeOffer)
    {
        GetCookie(options);
        Acknowledge();
        Accept(nodeOptions).Should().NotBeNull();
        return this;
    }

    /// <summary>Returns what leaves the replica; null if the segment is dropped or passed.</summary>
    public ParsedFrame? FromClient(
        byte flags, uint sequence, uint acknowledged, int length = 0, ushort window = 500, string options = "") =>
        Run(GaleObject.XdpPublic, Build(client, Vip, Tcp, flags, new byte[length], 64, sequence, acknowledged, Bytes(options), window));

    /// <inheritdoc cref="FromClient"/>
    public ParsedFrame? FromNode(byte flags, uint sequence, uint acknowledged, int length = 0, ushort window = 500, string options = "") =>
        Run(
            GaleObject.TcPrivate,
            Build(AtNode.Destination, AtNode.Source, Tcp, flags, new byte[length], 64, sequence, acknowledged, Bytes(options), window));

    private static byte[] Bytes(string options) => Convert.FromHexString(options);

    private ParsedFrame? Run(string program, byte[] frame)
    {
        (uint verdict, byte[] after) = rig.Run(program, frame);
        if (Verdict.Name(program, verdict) != Verdict.Redirect)
            return null;
        ParsedFrame left = ParsedFrame.From(after);
        left.ChecksumsRight.Should().BeTrue();
        if (left.TcpFlags == Syn && !left.Destination.Equals(client))
            AtNode = left;
        return left;
    }
}
