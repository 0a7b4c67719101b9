using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Native;
using static GaleLb.Bpf.Tests.Support.SynRig;

namespace GaleLb.Bpf.Tests;

/// <summary>No lock protects a kept SYN, so another processor can write some of its words.</summary>
public sealed class KeptSynTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const int ElementWords = 16, UsedWords = 15;

    [RootFact]
    public void Refusal_OfASynWithAnyWordOfAnotherWriter_GoesToNoNode()
    {
        using BpfMappedArray memory = rig.Map("stored_syns").MapMemory();

        int?[] nodes = [.. Enumerable.Range(0, ElementWords).Select(word => Observe(rig, syns =>
        {
            ParsedFrame? first = syns.Begin(0);
            Span<uint> words = MemoryMarshal.Cast<byte, uint>(memory.Bytes);
            words[(words.IndexOfAnyExcept(0u) / ElementWords * ElementWords) + word]++;
            return NodeOf(syns.Refuse(first));
        }))];

        nodes[..UsedWords].Should().OnlyContain(node => node == null);
        nodes[UsedWords].Should().BeOneOf([1, 2], "that word is padding");
    }
}
