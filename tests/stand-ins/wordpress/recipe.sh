# shellcheck shell=bash
# Stands in for wordpress:7.1-apache, with the WordPress of Debian.
add_user www-data 33 /var/www
install -d -m 1777 -o 33 -g 33 var/www/html run/apache2 var/log/apache2

take /usr/sbin/apache2 /etc/mime.types '/usr/lib/apache2/modules/libphp*.so'
take '/usr/bin/php[0-9]*'
take '/usr/lib/php/*/'{ctype,exif,fileinfo,gd,mysqli,mysqlnd,opcache}.so
take '/usr/lib/*/libgcc_s.so.1' # the C library loads it when a thread ends
take /usr/bin/tar               # that of BusyBox accepts directories in which the official image fails
mv usr/lib/apache2/modules/libphp{*,}.so
mv usr/bin/php{[0-9]*,}

# The official image has Debian's configuration of Apache, with its number of workers and its order
# of includes. Of its modules, these limit connections or are common in .htaccess.
take /etc/apache2/{apache2.conf,envvars,ports.conf,sites-available/000-default.conf}
for module in access_compat alias auth_basic authn_{core,file} authz_{core,host,user} dir env expires \
	mime mpm_prefork reqtimeout rewrite setenvif; do
	take "/usr/lib/apache2/modules/mod_$module.so" "/etc/apache2/mods-available/$module.*"
done
mv etc/apache2/mods-{available,enabled}
mv etc/apache2/sites-{available,enabled}
ln -s /dev/stdout var/log/apache2/access.log
ln -s /dev/stderr var/log/apache2/error.log

# Debian's configuration is in /etc, and some files are links into other packages.
rm "${debian:?}"/usr/share/wordpress/{.htaccess,wp-config.php,wp-includes/certificates/ca-bundle.crt}
take /usr/share/wordpress
mkdir usr/src
mv usr/share/wordpress usr/src/

# Browsers get only the minified scripts and styles.
find usr/src/wordpress/wp-{admin,includes} -name '*.min.js' -o -name '*.min.css' |
	sed 's/\.min\././' | xargs rm -f
rm -r usr/src/wordpress/wp-content/plugins/akismet
