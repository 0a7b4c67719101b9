using System.Text.Json;
using System.Text.Json.Serialization;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>One case of bpf/cases: the content of the maps, and a sequence of packets with the expected results.</summary>
public sealed record PacketCase(string Name, MapContent[] Given, PacketStep[] Steps)
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    };

    public static IReadOnlyList<PacketCase> All { get; } = ReadAll();

    public static TheoryData<string> Names()
    {
        TheoryData<string> names = [];
        foreach (PacketCase one in All)
            names.Add(one.Name);
        return names;
    }

    public static PacketCase Find(string name) => All.Single(c => c.Name == name);

    private static PacketCase[] ReadAll()
    {
        string[] files = Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "cases"), "*.json");
        Array.Sort(files, StringComparer.Ordinal);
        return [.. files.SelectMany(f => JsonSerializer.Deserialize<PacketCase[]>(File.ReadAllText(f), Options)!)];
    }
}

/// <summary>One map entry as hexadecimal bytes, or a ring, or control ports.</summary>
public sealed record MapContent(
    string? Map, string? Key, string? Value, bool Delete, uint? Ring, ushort[]? Nodes, ControlPortList? ControlPorts);

public sealed record ControlPortList(ushort[] Tcp, ushort[] Udp);

/// <summary>An input frame with the expected verdict, frame and counters. Frames are hexadecimal.</summary>
/// <param name="LaterMs">The milliseconds that pass before the step.</param>
/// <param name="Flows">The expected states of all flow entries after the step, sorted by name, or null if they do not matter.</param>
public sealed record PacketStep(
    string Program, string Packet, string Verdict, string Out, Dictionary<string, ulong> Counts, string? Note, MapContent[]? Given,
    string[]? Flows, string[]? HalfOpen, uint LaterMs)
{
    public byte[] PacketBytes => Convert.FromHexString(Packet);
}
