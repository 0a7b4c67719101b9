using System.Text.Json;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary>Prints records of connections, one on each line. Everything about records that are not shown goes to standard error.</summary>
internal sealed class ConnectionLogView(ApiCall call)
{
    private string[] _notes = [];
    private bool _isFirst = true;

    /// <exception cref="ApiException">A replica is missing in the answer.</exception>
    public void ShowOnce(byte[] body)
    {
        ConnectionLogDocument log = ShowRecords(body, asTable: true);
        ShowNotes(NotesOf(log));
        if (log.Omitted > 0)
        {
            Warn($"older records that match too: {log.Omitted}; raise --limit, or add filters");
        }
        else if (log.Replicas.Max(replica => replica.Since) is { } since)
        {
            Warn($"connections that ended before {Quantity.Time(since)} may be only in the replicas' logs");
        }

        if (log.Replicas.Where(replica => replica.Missing is not null).ByAddress(replica => replica.Address).ToArray() is [_, ..] missing)
        {
            throw new ApiException($"{missing.Length} of {log.Replicas.Count} replicas could not be asked"
                + string.Concat(missing.Select(replica => $"\n  {replica.Address} {replica.Missing}")));
        }
    }

    /// <summary>Shows one of several answers, and returns its cursor.</summary>
    public string ShowNext(byte[] body)
    {
        ConnectionLogDocument log = ShowRecords(body, asTable: false);
        ShowNotes(NotesOf(log).Concat(log.Replicas.Where(replica => replica.Missing is not null).ByAddress(replica => replica.Address)
            .Select(replica => $"without replica {replica.Address}, which {replica.Missing}")));
        long skipped = log.Omitted + log.Replicas.Sum(replica => replica.Expired);
        if (skipped > 0 && !_isFirst)
        {
            Warn($"records that came too fast to be shown: up to {skipped}");
        }

        _isFirst = false;
        return log.Cursor;
    }

    /// <summary>Shows the notes that the last call did not have.</summary>
    public void ShowNotes(IEnumerable<string> notes)
    {
        string[] former = _notes;
        _notes = [.. notes];
        foreach (string note in _notes.Except(former))
        {
            Warn(note);
        }
    }

    private static IEnumerable<string> NotesOf(ConnectionLogDocument log)
    {
        IEnumerable<string> losses = log.Replicas.Where(replica => replica.Lost > 0).ByAddress(replica => replica.Address)
            .Select(replica => $"replica {replica.Address} has lost records: {replica.Lost} in all");
        return losses.Append(log.Note).OfType<string>();
    }

    private ConnectionLogDocument ShowRecords(byte[] body, bool asTable)
    {
        ConnectionLogDocument log = ApiClient.Parse(body, CliJson.Default.ConnectionLogDocument);
        if (call.IsJson)
        {
            using JsonDocument json = JsonDocument.Parse(body);
            foreach (JsonElement record in json.RootElement.GetProperty("records").EnumerateArray())
            {
                call.Output.WriteJson(record.GetRawText().ReplaceLineEndings(" "));
            }
        }
        else if (asTable)
        {
            WriteTable(log.Records);
        }
        else
        {
            foreach (ConnectionRecordDocument record in log.Records)
            {
                call.Output.WriteLine(string.Join("  ", ColumnsOf(record)));
            }
        }

        call.Output.Flush();
        return log;
    }

    private void WriteTable(IReadOnlyList<ConnectionRecordDocument> records)
    {
        if (records.Count == 0)
        {
            call.Output.WriteLine("no records");
            return;
        }

        string[] wide = call.IsWide ? ["PROTOCOL", "SERVICE ADDRESS", "NODE ADDRESS", "REPLICA"] : [];
        TextTable table = new(["START", "#DURATION", "CLIENT", "SERVICE", "NODE", "SOURCE", .. wide, "END"]);
        foreach (ConnectionRecordDocument record in records)
        {
            table.Add([.. ColumnsOf(record)]);
        }

        table.Write(call.Output);
    }

    private string[] ColumnsOf(ConnectionRecordDocument record)
    {
        const long KnownMaxMs = 48 * TimeSpan.MillisecondsPerDay;
        string[] times = record.DurationMs < KnownMaxMs
            ? [Quantity.Time(record.Start), Quantity.Milliseconds(record.DurationMs)]
            : ["-", "-"];
        string[] wide = call.IsWide ? [record.Protocol, record.ServiceAddress, Quantity.OrDash(record.NodeAddress), record.Replica] : [];
        return
        [
            .. times, record.Client, record.Service ?? record.ServiceAddress,
            Quantity.OrDash(record.Node ?? record.NodeAddress), Quantity.OrDash(record.Source), .. wide,
            record.Reason is null ? record.End : $"{record.End}: {record.Reason}",
        ];
    }

    private void Warn(string note) => call.Error.WriteLines($"galectl: {note}", indent: 0);
}
