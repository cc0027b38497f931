# A web application that needs only what the image of PostgreSQL has. It starts slowly, as real ones do.
use strict;
use IO::Socket::INET;

$SIG{TERM} = sub { exit };
$SIG{PIPE} = 'IGNORE';
open my $file, '<', '/app/database' or die $!;
chomp(my $database = <$file>);
sleep 4;
my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 16, ReuseAddr => 1) or die $!;
while (my $client = $server->accept) {
    my $request = <$client>;
    while (<$client>) { last if /^\r?$/ }
    # On a busy machine, probes would queue up behind psql.
    if ($request =~ m{^GET /ready }) {
        print $client "HTTP/1.0 200 OK\r\n\r\n";
        close $client;
        next;
    }
    open my $psql, '-|', 'psql', $database, '-Atc', 'SELECT array_agg(release ORDER BY release) FROM runs' or die $!;
    my $runs = <$psql>;
    my $status = close($psql) ? '200 OK' : '503 Service Unavailable';
    print $client "HTTP/1.0 $status\r\n\r\nrelease $ENV{RELEASE}, migrations $runs";
    close $client;
}
