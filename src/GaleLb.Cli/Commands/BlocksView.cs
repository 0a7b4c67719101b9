using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary>The output of <c>galectl blocks</c>.</summary>
internal static class BlocksView
{
    public static void Write(BlocksDocument list, ApiCall call)
    {
        if (call.IsBrief)
            WriteBrief(list.Blocks, call.Output);
        else
            WriteInFull(list, call.Output);
        // Programs may take every line after the headings for a range.
        TextOutput remarks = call.IsBrief ? call.Output : call.Error;
        foreach (CountingReplicaDocument replica in list.CountedBy.Where(one => one.Missing is not null).ByAddress(one => one.Address))
            remarks.WriteWrapped($"without replica {replica.Address}, which {replica.Missing}", Tone.Attention);
    }

    private static void WriteBrief(IReadOnlyList<BlockDocument> blocks, TextOutput output)
    {
        if (blocks.Count == 0)
        {
            output.WriteLine("no client is blocked");
            return;
        }

        TextTable table = new("CIDR", "#TIME LEFT", "#PACKETS", "#BYTES", "REASON");
        foreach (BlockDocument block in blocks)
        {
            table.Add(
                block.Cidr, TimeLeft(block), $"{block.ClusterPackets}", Quantity.Bytes(block.ClusterBytes), Quantity.OrDash(block.Reason));
        }

        table.WriteFitted(output);
    }

    /// <summary>Keeps the lines and the order of columns that programs know.</summary>
    private static void WriteInFull(BlocksDocument list, TextOutput output)
    {
        JsonObject shown = new()
        {
            ["applied_index"] = list.AppliedIndex,
            ["table_digest"] = list.TableDigest,
            ["age_ms"] = list.AgeMs,
            ["total"] = list.Total,
            ["blocks"] = new JsonArray([.. list.Blocks.Select(Row)]),
        };
        DocumentView.Write(JsonSerializer.SerializeToUtf8Bytes(shown, CliJson.Default.JsonObject), output);
    }

    private static JsonNode Row(BlockDocument block) => new JsonObject
    {
        ["cidr"] = block.Cidr,
        ["reason"] = block.Reason,
        ["time_left"] = TimeLeft(block),
        ["until"] = block.Until,
        ["packets"] = block.ClusterPackets,
        ["bytes"] = block.ClusterBytes,
        ["index"] = block.Index,
    };

    private static string TimeLeft(BlockDocument block) => block.MsLeft is { } ms ? Quantity.Milliseconds(ms) : "-";
}
