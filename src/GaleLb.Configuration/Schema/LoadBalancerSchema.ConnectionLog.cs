using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class ConnectionLog
    {
        public static readonly ConfigurationSection<ConnectionLogOptions> Section = new("connection_log",
            "Where this replica writes the records of services with log_connections (docs/operations/connection-log.md).");

        public static readonly ConfigurationKey<RecordOutput> Output = Section.Key("output",
            ValueKinds.Choice(
                ("auto", RecordOutput.Auto), ("journal", RecordOutput.Journal), ("stdout", RecordOutput.StandardOutput),
                ("none", RecordOutput.None)),
            "\"auto\"", (o, v) => o with { Output = v },
            "Destination of records. \"auto\": the journal under systemd, otherwise standard output. With \"stdout\", the replica's own "
            + "messages move to standard error. \"none\": records are only in memory.");

        public static readonly ConfigurationKey<RecordFormat> Format = Section.Key("format",
            ValueKinds.Choice(("text", RecordFormat.Text), ("json", RecordFormat.Json)), "\"text\"", (o, v) => o with { Format = v },
            "Form of a record's line: pairs of key=value, or a JSON object.");

        public static readonly ConfigurationKey<int> RecentRecords = Section.Key("recent_records", ValueKinds.Integer(1024, 1_000_000),
            "100000", (o, v) => o with { RecentRecords = v },
            "Number of records that stay in memory, for galectl connections and while the output is blocked. "
            + "Below 30000, a burst can lose records.");
    }
}
