using System.Buffers.Binary;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>In TC, the change of a checksum by the addresses shows whether it is partial. That change can be zero.</summary>
public sealed class TcChecksumTests(TcPacketRig rig) : IClassFixture<TcPacketRig>
{
    private const int Modulus = 0xffff;

    [RootTheory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(0x8000)]
    public void Rewrite_WithThisDifferenceOfAddresses_LeavesRightChecksums(int difference) => SynRig.Observe(
        rig,
        syns =>
        {
            ParsedFrame known = syns.Begin(0)!;
            byte[] address = syns.ClientOf(0).Address.GetAddressBytes();
            int wanted = Sum(known.Source) + Sum(known.Destination) + difference - Sum(syns.Vip) - Half(address, 0);
            BinaryPrimitives.WriteUInt16BigEndian(address.AsSpan(2), (ushort)((wanted + (4 * Modulus)) % Modulus));

            ParsedFrame atNode = syns.FromClient(new IPEndPoint(new IPAddress(address), 40_000), Syn)!;
            return (atNode.Source.Address.Equals(known.Source.Address), atNode.ChecksumsRight, syns.Accept(atNode)!.ChecksumsRight);
        },
        nodes: 1).Should().Be((true, true, true));

    private static int Sum(IPEndPoint end) => Half(end.Address.GetAddressBytes(), 0) + Half(end.Address.GetAddressBytes(), 1);

    private static int Half(byte[] address, int half) => BinaryPrimitives.ReadUInt16BigEndian(address.AsSpan(2 * half));
}
