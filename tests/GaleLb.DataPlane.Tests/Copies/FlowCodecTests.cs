using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Tests.Copies;

/// <summary>The encoding of flows between replicas. Their clocks differ.</summary>
public sealed class FlowCodecTests
{
    private const uint Here = 5_000_000, There = 77_000;
    private const byte Tcp = 6, Udp = 17;

    [Theory]
    [InlineData(true, Tcp, GaleFlowState.Established)]
    [InlineData(false, Tcp, GaleFlowState.Fin)]
    [InlineData(true, Udp, GaleFlowState.Udp)]
    [InlineData(false, Udp, GaleFlowState.Udp)]
    [InlineData(true, Tcp, GaleFlowState.TimeWait)]
    [InlineData(true, Tcp, GaleFlowState.Closed)]
    public void Flows_EncodedAndDecoded_AreTheSameOnTheOtherClock(bool ipv4, byte protocol, GaleFlowState state)
    {
        FlowEncoder encoder = new();
        FlowDecoder decoder = new();
        for (int batch = 0; batch < 3; batch++)
        {
            FlowRecord[] flows = [.. Enumerable.Range(batch * 50, 100).Select(n => Flow(n, ipv4, protocol, state))];
            (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = encoder.Encode(flows, Here);

            decoder.Decode(routes.Span, bytes.Span, There).Should().Equal(
                flows.Select(
                    f => f with
                    {
                        Flow = f.Flow with { LastSeenMs = f.Flow.LastSeenMs - Here + There, CreatedMs = f.Flow.CreatedMs - Here + There },
                    }));
        }
    }

    [Theory]
    [InlineData(GaleFlowProxy.Header)]
    [InlineData(GaleFlowProxy.Header | GaleFlowProxy.Sent | GaleFlowProxy.Taken)]
    public void Flows_WithProxyProtocol_KeepHowFarTheHeaderIs(GaleFlowProxy proxy)
    {
        FlowRecord[] flows =
        [
            Flow(1, ipv4: true, Tcp, GaleFlowState.Established) with { Proxy = proxy, ProxyStart = 0xfedcba98 },
            Flow(2, ipv4: true, Tcp, GaleFlowState.Established),
        ];
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode(flows, Here);

        new FlowDecoder().Decode(routes.Span, bytes.Span, Here).Select(flow => (flow.Proxy, flow.ProxyStart))
            .Should().Equal((proxy, 0xfedcba98), (GaleFlowProxy.None, 0u));
    }

    [Theory]
    [InlineData(GaleFlowState.Established, 0, 15)]
    [InlineData(GaleFlowState.Fin, 1, 14)]
    [InlineData(GaleFlowState.TimeWait, 1, 0)]
    [InlineData(GaleFlowState.Closed, 0, 7)]
    public void Flows_WithACookie_KeepTheirNumbers(GaleFlowState state, byte hasNodeSpoken, byte scale)
    {
        GaleCookieFlow cookie = new()
        {
            Cookie = 0xfedcba98,
            First = 0x87654321,
            Shift = 0x80000001,
            NodeScale = scale,
            Window = 250,
            HasNodeSpoken = hasNodeSpoken,
            HasClientSpoken = 1,
        };
        FlowRecord[] flows =
        [
            Flow(1, ipv4: false, Tcp, state) with { Cookie = cookie, Proxy = GaleFlowProxy.Header, ProxyStart = 5 },
            Flow(2, ipv4: true, Tcp, state) with { Cookie = cookie },
            Flow(3, ipv4: true, Tcp, state),
        ];
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode(flows, Here);

        new FlowDecoder().Decode(routes.Span, bytes.Span, Here).Should().Equal(flows);
    }

    [Fact]
    public void Decode_DatagramsWithACookie_AreRefused()
    {
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder()
            .Encode([Flow(1, ipv4: true, Udp, GaleFlowState.Closed) with { Cookie = new GaleCookieFlow() }], Here);
        new FlowDecoder().Invoking(d => d.Decode(routes.Span, bytes.Span, There))
            .Should().Throw<InvalidDataException>().WithMessage("a SYN cookie of a datagram's flow; expected one of TCP");
    }

    [Theory]
    [InlineData(1u << 31)]
    [InlineData(49u * 86_400_000)]
    public void Flow_OfManyDays_KeepsItsAge(uint ageMs)
    {
        FlowRecord flow = Flow(1, ipv4: true, Tcp, GaleFlowState.Established);
        flow = flow with { Flow = flow.Flow with { CreatedMs = Here - ageMs } };
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode([flow], Here);

        new FlowDecoder().Decode(routes.Span, bytes.Span, There).Single().Flow.CreatedMs.Should().Be(There - ageMs);
    }

    [Fact]
    public void Flows_OfAFewServicesAndNodes_TakeLittleSpace()
    {
        FlowRecord[] flows = [.. Enumerable.Range(0, 1_000).Select(n => Flow(n, ipv4: true, Tcp, GaleFlowState.Established))];
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode(flows, Here);
        (routes.Length + bytes.Length).Should().BeLessThan(16 * flows.Length);
    }

    /// <summary>Replicas that both forward a flow tell each other of it. Each time it must seem at least as old as it is.</summary>
    [Fact]
    public void Flow_ReportedBackAndForth_GrowsOld()
    {
        FlowRecord flow = Flow(1, ipv4: true, Tcp, GaleFlowState.Established);
        flow = flow with { Flow = flow.Flow with { LastSeenMs = Here - 1 } };
        for (int time = 0; time < 10; time++)
        {
            (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode([flow], Here);
            FlowRecord next = new FlowDecoder().Decode(routes.Span, bytes.Span, Here).Single();
            next.Flow.LastSeenMs.Should().BeLessThanOrEqualTo(flow.Flow.LastSeenMs);
            flow = next;
        }
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Decode_DamagedBytes_SaysWhatIsWrongOrFindsFlows()
    {
        Random random = new(27);
        FlowRecord[] flows = [.. Enumerable.Range(0, 20).Select(n => Flow(n, n % 2 == 0, Tcp, GaleFlowState.Established))];
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode(flows, Here);
        int refused = 0;
        for (int time = 0; time < 5_000; time++)
        {
            byte[] damagedRoutes = routes.ToArray(), damaged = bytes.ToArray()[..random.Next(1, bytes.Length + 1)];
            if (time % 2 == 0)
                damaged[random.Next(damaged.Length)] ^= (byte)(1 << random.Next(8));
            else
                damagedRoutes[random.Next(damagedRoutes.Length)] ^= (byte)(1 << random.Next(8));
            try
            {
                new FlowDecoder().Decode(damagedRoutes, damaged, There)
                    .Should().OnlyContain(f => f.Key.Source.IsIPv4 == f.Flow.Source.IsIPv4);
            }
            catch (InvalidDataException error)
            {
                error.Message.Should().NotBeEmpty();
                refused++;
            }
        }

        refused.Should().BeGreaterThan(1_000);
    }

    [Theory]
    [InlineData("00", "", "routes of 1 bytes; expected a multiple of 61")]
    [InlineData("", "0300", "route 0 of a flow; expected one of 0")]
    [InlineData("", "03ffffffffff01", "a number of a flow has more than 5 bytes")]
    [InlineData("", "03ffffffff7f", "a number of a flow exceeds 32 bits")]
    [InlineData("", "0380", "a flow ends after 0 of 1 bytes")]
    public void Decode_WrongBytes_IsRefusedWithTheReason(string routes, string flows, string message) =>
        new FlowDecoder().Invoking(d => d.Decode(Convert.FromHexString(routes), Convert.FromHexString(flows), There))
            .Should().Throw<InvalidDataException>().WithMessage(message);

    /// <summary>Release 0.5.0 reads the same bytes as a connection of the same age, because it drops the upper four bits of that.</summary>
    [Fact]
    public void Handshake_EncodedAndDecoded_DiffersFromAConnectionOnlyByAHighBitOfItsAge()
    {
        FlowRecord handshake = Flow(1, ipv4: true, Tcp, GaleFlowState.SynReceived);
        byte[] connection = new FlowEncoder().Encode([Flow(1, ipv4: true, Tcp, GaleFlowState.Established)], Here).Flows.ToArray();

        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode([handshake], Here);

        bytes.ToArray().Should().Equal([.. connection[..^1], (byte)(connection[^1] | 0x80), 0x80, 0x80, 0x80, 0x01]);
        new FlowDecoder().Decode(routes.Span, bytes.Span, Here).Single().Flow
            .Should().Be(handshake.Flow with { LastSeenMs = handshake.Flow.CreatedMs });
    }

    [Fact]
    public void Decode_HandshakeOfDatagrams_IsRefused()
    {
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder()
            .Encode([Flow(1, ipv4: true, Udp, GaleFlowState.SynReceived)], Here);
        new FlowDecoder().Invoking(d => d.Decode(routes.Span, bytes.Span, There))
            .Should().Throw<InvalidDataException>().WithMessage("a handshake in state Established with protocol 17*");
    }

    [Fact]
    public void Decode_HalfOpenFlow_IsRefused()
    {
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder()
            .Encode([Flow(1, ipv4: true, Tcp, GaleFlowState.SynSent)], Here);
        new FlowDecoder().Invoking(d => d.Decode(routes.Span, bytes.Span, There))
            .Should().Throw<InvalidDataException>().WithMessage("a flow in state SynSent; expected one that both sides have confirmed");
    }

    private static FlowRecord Flow(int number, bool ipv4, byte protocol, GaleFlowState state) => new(
        new GaleFlowKey
        {
            Source = Address(ipv4, 1000 + number),
            SourcePort = new Be16((ushort)(1024 + number)),
            Destination = Address(ipv4, 1),
            DestinationPort = new Be16((ushort)(80 + (number % 2))),
            Protocol = protocol,
        },
        new GaleFlow
        {
            Source = Address(ipv4, 2),
            SourcePort = new Be16((ushort)(2048 + number)),
            Destination = Address(ipv4, 10 + (number % 3)),
            DestinationPort = new Be16(8080),
            NodeGeneration = 70_000,
            NodeIndex = (ushort)(number % 3),
            ServiceId = (ushort)(number % 2),
            State = state,
            FinClient = state is GaleFlowState.Fin or GaleFlowState.TimeWait ? (byte)1 : (byte)0,
            FinNode = state == GaleFlowState.TimeWait ? (byte)1 : (byte)0,
            LastSeenMs = Here - (uint)(number % 7 * 1000),
            CreatedMs = Here - (uint)(number * 160),
        });

    private static GaleAddress Address(bool ipv4, int number)
    {
        byte[] bytes = new byte[ipv4 ? 4 : 16];
        bytes[0] = ipv4 ? (byte)10 : (byte)0xfd;
        MemoryMarshal.Write(bytes.AsSpan(^2), (ushort)number);
        return GaleAddress.From(new IPAddress(bytes));
    }
}
