namespace GaleLb.Platform;

/// <summary>The log of gale-node and gale-kube: one line with a timestamp for each message. Thread-safe.</summary>
public class LineLog(TextWriter output, TimeProvider time)
{
    private readonly TextWriter _output = TextWriter.Synchronized(output);

    public bool ToJournal { get; init; } = Journal.Reads(Journal.Output);

    public void Write(string line) => Write(line, isWarning: false);

    public void Warn(string line) => Write(line, isWarning: true);

    public void Write(string line, bool isWarning)
    {
        string priority = ToJournal && isWarning ? Journal.Warning : "";
        string stamp = time.GetUtcNow().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'");
        try
        {
            // Write each line with one call, so that lines of several threads do not mix.
            _output.Write($"{priority}{stamp} {PrintableText.Of(line)}\n");
            _output.Flush();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // If the disk is full, lose the line, but keep the program running.
        }
    }
}
